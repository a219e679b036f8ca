//go:build integration

// Package browsertest drives web pages in Chromium. Its users need the build tag integration too.
package browsertest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"weensydb/internal/testutil"
)

var screenshots = flag.String("screenshots", "", "write screenshots of the pages to this `directory`")

// A Browser is a Chromium process.
type Browser struct{ ctx context.Context }

// Start runs a Browser until the test ends. Without Chromium it skips the test, or fails it with CI=true.
func Start(t testing.TB) Browser {
	t.Helper()
	program := "chromium-headless-shell" // the same engine without the browser's windows, at half the CPU time
	if _, err := exec.LookPath(program); err != nil {
		program = "chromium"
	}
	testutil.NeedTools(t, program)
	profile, err := os.MkdirTemp("", "weensydb-chromium-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // its children may still write there for a moment
		for deadline := time.Now().Add(testutil.Timeout); os.RemoveAll(profile) != nil && time.Now().Before(deadline); {
			time.Sleep(20 * time.Millisecond)
		}
	})
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.UserDataDir(profile), chromedp.DisableGPU,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.WSURLReadTimeout(testutil.Timeout))
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox) // it refuses to have one
	}
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(stop)
	ctx, closeIt := chromedp.NewContext(allocator)
	t.Cleanup(closeIt)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatal(err)
	}
	return Browser{ctx}
}

// A Tab is a page in a Browser. A method that fails ends the test.
type Tab struct {
	T       testing.TB
	Context context.Context
	Origin  string

	mu         sync.Mutex // guards complaints, which the browser's events add to
	complaints []string
}

// Visit opens origin+path in a Tab, which is closed when the test ends.
func (b Browser) Visit(t testing.TB, origin, path string, width, height int64) *Tab {
	t.Helper()
	ctx, closeIt := chromedp.NewContext(b.ctx)
	t.Cleanup(closeIt)
	p := &Tab{T: t, Context: ctx, Origin: origin}
	if err := chromedp.Listen(ctx, p.listen); err != nil {
		t.Fatal(err)
	}
	var kind []chromedp.EmulateViewportOption
	if width < 500 {
		kind = append(kind, chromedp.EmulateMobile)
	}
	p.Do(chromedp.EmulateViewport(width, height, kind...))
	p.Do(chromedp.Navigate(origin + path))
	return p
}

func (p *Tab) listen(event any) {
	complaint := ""
	switch e := event.(type) {
	case *runtime.EventConsoleAPICalled:
		complaint = fmt.Sprintf("console.%s", e.Type)
	case *runtime.EventExceptionThrown:
		complaint = fmt.Sprintf("exception: %+v", e.ExceptionDetails.Exception)
	case *log.EventEntryAdded:
		complaint = e.Entry.Text
	case *network.EventRequestWillBeSent:
		if url := e.Request.URL; !strings.HasPrefix(url, p.Origin) && !strings.HasPrefix(url, "data:") {
			complaint = "request for " + url
		}
	}
	// Once the test has returned, its cleanups stop servers that the page may still be polling.
	if complaint != "" && p.T.Context().Err() == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.complaints = append(p.complaints, complaint)
	}
}

// Complaints returns the console messages, the exceptions, and the requests outside the Tab's origin.
// It includes those of every action that has returned.
func (p *Tab) Complaints() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.complaints)
}

// Do runs an action.
func (p *Tab) Do(action chromedp.Action[chromedp.Void]) {
	p.T.Helper()
	Result(p, action)
}

// Wait waits until a JavaScript expression is true.
func (p *Tab) Wait(expression string) {
	p.T.Helper()
	// Not chromedp.Poll: just after a navigation, it can address the previous document.
	poll := fmt.Sprintf(`new Promise(done => {
		const end = Date.now() + %d, check = () => (%s) ? done(true) : Date.now() > end ? done(false) : setTimeout(check, 10);
		check();
	})`, (testutil.Timeout * 3 / 4).Milliseconds(), expression)
	if !Result(p, chromedp.Evaluate[bool](poll, chromedp.EvalAwaitPromise)) {
		text := Result(p, chromedp.Evaluate[string](`document.body.innerText`))
		p.T.Fatalf("timed out waiting for %s\ncomplaints: %.1000q\nthe page ends with: %q", expression, p.Complaints(), text[max(0, len(text)-1000):])
	}
}

// Until waits until the text of an element contains want.
func (p *Tab) Until(selector, want string) {
	p.T.Helper()
	p.Wait(fmt.Sprintf(`document.querySelector(%q)?.textContent.includes(%q)`, selector, want))
}

// Click clicks the middle of an element with the mouse.
func (p *Tab) Click(selector string) {
	p.T.Helper()
	at := Result(p, chromedp.Evaluate[[2]float64](fmt.Sprintf(`new Promise(done => {
		document.querySelector(%[1]q).scrollIntoView({block: "nearest"});
		requestAnimationFrame(() => {
			const box = document.querySelector(%[1]q).getBoundingClientRect();
			done([box.x + box.width / 2, box.y + box.height / 2]);
		});
	})`, selector), chromedp.EvalAwaitPromise))
	p.Do(chromedp.MouseClickXY(at[0], at[1]))
}

// TakesScreenshots reports whether the flag -screenshots is set.
func TakesScreenshots() bool { return *screenshots != "" }

// Screenshot writes name.png to the directory of the flag -screenshots, if that is set.
func (p *Tab) Screenshot(name string) {
	p.T.Helper()
	if *screenshots == "" {
		return
	}
	if err := os.WriteFile(filepath.Join(*screenshots, name+".png"), Result(p, chromedp.CaptureScreenshot()), 0o666); err != nil {
		p.T.Fatal(err)
	}
}

// Result runs an action and returns its result.
func Result[T any](p *Tab, action chromedp.Action[T]) T {
	p.T.Helper()
	ctx, cancel := context.WithTimeout(p.Context, testutil.Timeout)
	defer cancel()
	value, err := chromedp.Run(ctx, action)
	if err != nil {
		p.T.Fatal(err)
	}
	return value
}
