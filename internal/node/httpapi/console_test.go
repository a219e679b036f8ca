//go:build integration

package httpapi

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/browsertest"
)

func TestConsole(t *testing.T) {
	testutil.Sequential(t)
	suite := newConsoleSuite(t)
	defer suite.running.Wait()
	for _, c := range []struct {
		name  string
		quick bool
		test  func(*testing.T, browser)
	}{
		{"views", true, testViews}, {"conflict", true, testConflict}, {"other origins", true, testOtherOrigins},
		{"overview", false, testOverview}, {"modules", false, testModules}, {"keyboard", false, testKeyboard}, {"paging", false, testPaging},
		{"scan", false, testScan}, {"bytes", false, testBytes}, {"invalid input", false, testInvalidInput}, {"lost reply", false, testLostReply},
		{"connection", false, testConnection}, {"login", false, testLogin}, {"rights", false, testRights}, {"cache", false, testCache},
		{"cluster", false, testCluster}, {"shards", false, testShards}, {"policy catches markup", false, testPolicyCatches},
		{"delete by prefix", false, testDeletePrefix},
		{"release", false, testRelease}, {"commit and abort", false, testSettle}, {"snapshot", false, testSnapshot}, {"transfer", false, testTransfer},
		{"actions need rights", false, testActionRights}, {"tree", false, testTree}, {"partial tree", false, testPartialTree},
		{"JSON", false, testJSON}, {"feed", false, testFeed}, {"jobs", false, testJobs}, {"peek needs rights", false, testPeekRights},
		{"overwrite", false, testOverwrite}, {"slow save", false, testSlowSave}, {"held key", false, testHeldKey}, {"new JSON", false, testNewJSON},
		{"dead letters", false, testDeadLetters}, {"failed retry", false, testFailedRetry}, {"other user", false, testOtherUser},
		{"refresh", false, testRefresh}, {"mailboxes in the tree", false, testMailboxTree}, {"reload", false, testReload},
		{"lost node", false, testLostNode}, {"phone", false, testPhone}, {"reverse proxy", false, testReverseProxy},
	} {
		if c.quick || !testutil.Quick() {
			suite.start(c.name, c.test)
		}
	}
}

// concurrentPages is how many subtests of a consoleSuite run at a time. They mostly wait for the
// console's next poll, so the limit of t.Parallel, one per CPU, would leave a small machine idle.
const concurrentPages = 4

// A consoleSuite runs subtests concurrently in one browser. Its test must wait for running.
type consoleSuite struct {
	t       *testing.T
	browser browser
	slots   chan struct{}
	running sync.WaitGroup
}

func newConsoleSuite(t *testing.T) *consoleSuite {
	return &consoleSuite{t: t, browser: browser{browsertest.Start(t)}, slots: make(chan struct{}, concurrentPages)}
}

func (s *consoleSuite) start(name string, test func(*testing.T, browser)) {
	s.slots <- struct{}{}
	s.running.Go(func() {
		defer func() { <-s.slots }()
		s.t.Run(name, func(t *testing.T) { test(t, s.browser) })
	})
}

type (
	browser struct{ browsertest.Browser }
	tab     struct {
		*browsertest.Tab
		tolerated string // a regular expression for complaints
	}
)

// console opens a view. Chromium logs each call that fails, as with 404 for a missing key, so
// statuses lists those that the test causes. Any other complaint fails the test.
func (b browser) console(t *testing.T, origin, view, statuses string) *tab {
	t.Helper()
	p := &tab{b.Visit(t, origin, "/#"+view, 1280, 800), `status of (` + statuses + `) `}
	must(chromedp.Call(p.Context, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})) // beside other tabs
	t.Cleanup(func() {
		if complaints := slices.DeleteFunc(p.Complaints(), regexp.MustCompile(p.tolerated).MatchString); len(complaints) > 0 {
			t.Errorf("the browser complains: %q", complaints)
		}
	})
	return p
}

func evaluate[T any](p *tab, expression string) T {
	p.T.Helper()
	return browsertest.Result(p.Tab, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// show goes to a view, and waits until it contains each text.
func (p *tab) show(view string, texts ...string) {
	p.T.Helper()
	p.Click(`nav a[href="#` + view + `"]`)
	p.Wait(`document.querySelector("[aria-current=page]").hash === "#` + view + `"`)
	for _, text := range texts {
		p.Until("#view", text)
	}
}

// row waits for a row whose cells begin with the given texts.
func (p *tab) row(cells ...string) {
	p.T.Helper()
	condition := "true"
	for i, text := range cells {
		condition += fmt.Sprintf(" && tr.cells[%d]?.textContent.startsWith(%q)", i, text)
	}
	p.Wait(`[...document.querySelectorAll("tbody tr")].some(tr => ` + condition + `)`)
}

// press types keys. Unlike chromedp.KeyEvent it sends a character with its key, as a keyboard
// does, so that a shortcut can suppress the character.
func (p *tab) press(keys string) {
	p.T.Helper()
	for _, key := range keys {
		events := kb.Encode(key)
		down, up := events[0], events[len(events)-1]
		down.Text = events[1].Text
		must(chromedp.Call(p.Context, input.DispatchKeyEvent, *down))
		must(chromedp.Call(p.Context, input.DispatchKeyEvent, *up))
	}
}

// fill replaces the text of a field, as by pasting.
func (p *tab) fill(selector, text string) {
	p.T.Helper()
	p.Wait(fmt.Sprintf(`(e => e && (e.focus(), e.select(), document.activeElement === e))(document.querySelector(%q))`, selector))
	must(chromedp.Call(p.Context, input.InsertText, input.InsertTextParams{Text: text}))
}

func (p *tab) choose(selector, value string) {
	p.T.Helper()
	evaluate[bool](p, fmt.Sprintf(`(e => (e.value = %q, e.dispatchEvent(new Event("change"))))(document.querySelector(%q))`, value, selector))
}

func (p *tab) field(selector, want string) {
	p.T.Helper()
	p.Wait(fmt.Sprintf(`document.querySelector(%q)?.value === %q`, selector, want))
}

func (p *tab) focused(selector string) {
	p.T.Helper()
	p.Wait(fmt.Sprintf(`document.activeElement.matches(%q)`, selector))
}

func (p *tab) search(prefix string) {
	p.T.Helper()
	p.fill("#search", prefix)
	p.press(kb.Enter)
}

// edit opens the item whose key is shown as key.
func (p *tab) edit(key string) {
	p.T.Helper()
	p.search(key)
	p.row(key, "exact match")
	p.activate("button.key")
	p.focused("#value")
}

// save presses Save, and waits for the end of the attempt and for a text in the editor.
func (p *tab) save(want string) {
	p.T.Helper()
	p.Click("#save")
	p.Until(`#editor[aria-busy=false]`, want)
}

func (p *tab) closeEditor() {
	p.T.Helper()
	p.Click("#close")
	p.Wait(`!document.querySelector("#editor")`)
}

// awaitPage is Wait for a page that reloads itself, during which an evaluation fails.
func (p *tab) awaitPage(condition string) {
	p.T.Helper()
	testutil.Eventually(p.T, condition, func() bool {
		holds, _ := chromedp.Run(p.Context, chromedp.Evaluate[bool](condition))
		return holds
	})
}

func (p *tab) logIn(name, password string) {
	p.T.Helper()
	p.fill("#login-name", name)
	p.fill("#login-password", password)
	p.press(kb.Enter)
}

// An interceptor handles a request in place of a faultyProxy. forward passes it to the site.
type interceptor func(procedure string, w http.ResponseWriter, forward func(http.ResponseWriter))

// A faultyProxy stands between the browser and a site.
type faultyProxy struct {
	url       string
	intercept atomic.Pointer[interceptor]
}

func newFaultyProxy(t *testing.T, s *site) *faultyProxy {
	p, backend := new(faultyProxy), httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.addr})
	backend.ErrorLog = log.New(io.Discard, "", 0)
	p.set(nil)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// An HTTP/1 server closes the request's body when the reply begins. If the proxy has not seen the end of
		// that body yet, it drops the rest of the reply. A copy stays readable.
		body, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward := func(w http.ResponseWriter) { backend.ServeHTTP(w, r) }
		if f := *p.intercept.Load(); f != nil {
			f(path.Base(r.URL.Path), w, forward)
		} else {
			forward(w)
		}
	}))
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

// holdBack lets each call of a procedure wait for a value from turns.
func (p *faultyProxy) holdBack(t *testing.T, held string, turns <-chan struct{}) {
	p.set(func(procedure string, w http.ResponseWriter, forward func(http.ResponseWriter)) {
		if procedure == held {
			select {
			case <-turns:
			case <-t.Context().Done():
			}
		}
		forward(w)
	})
}

// loseReply lets the next call of a procedure take effect, and drops its reply.
func (p *faultyProxy) loseReply(lost string) {
	var done atomic.Bool
	p.set(func(procedure string, w http.ResponseWriter, forward func(http.ResponseWriter)) {
		if procedure == lost && !done.Swap(true) {
			defer w.WriteHeader(http.StatusBadGateway)
			w = httptest.NewRecorder()
		}
		forward(w)
	})
}

func (p *faultyProxy) set(f interceptor) { p.intercept.Store(&f) }
