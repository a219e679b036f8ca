//go:build integration

package trace_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"weensydb/internal/testutil/browsertest"
)

// browser and tab add what the laboratory's pages need.
type (
	browser struct{ browsertest.Browser }
	tab     struct{ *browsertest.Tab }
)

// open opens a page in a tab, which is closed when the test ends.
func (b browser) open(t *testing.T, html string, width, height int64) *tab {
	t.Helper()
	file := filepath.Join(t.TempDir(), "run.html")
	if err := os.WriteFile(file, []byte(html), 0o600); err != nil {
		t.Fatal(err)
	}
	return &tab{b.Visit(t, "file://", file, width, height)}
}

// rest waits until the page has drawn what the last action changed. Rows that are made anew
// between the press of a button and its release are not clicked.
func (p *tab) rest() {
	p.T.Helper()
	result(p, chromedp.Evaluate[bool](`new Promise(done => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))`, chromedp.EvalAwaitPromise))
}

// evaluate returns the value of an expression of JavaScript.
func evaluate[T any](p *tab, expression string) T {
	p.T.Helper()
	return result(p, chromedp.Evaluate[T](expression))
}

func result[T any](p *tab, action chromedp.Action[T]) T {
	p.T.Helper()
	return browsertest.Result(p.Tab, action)
}
