//go:build integration

package httpapi

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/auth"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

func (p *tab) lacks(selector string) {
	p.T.Helper()
	if evaluate[bool](p, fmt.Sprintf(`document.querySelector(%q) !== null`, selector)) {
		p.T.Errorf("the page has %s", selector)
	}
}

// activate waits for a button and presses it with the keyboard, because a banner can move it at any time.
func (p *tab) activate(selector string) {
	p.T.Helper()
	p.Wait(fmt.Sprintf(`(e => e && (e.focus(), true))(document.querySelector(%q))`, selector))
	p.press(kb.Enter)
}

// ask presses the button of an action, and waits for a text in its dialog.
func (p *tab) ask(selector, want string) {
	p.T.Helper()
	p.activate(selector)
	p.Until("#action", want)
	p.focused("#cancel-action")
	p.lacks("#injected")
}

func (p *tab) agree(want string) {
	p.T.Helper()
	p.Click("#confirm-action")
	p.Until("#action [role=alert]", want)
}

func (p *tab) dismiss() {
	p.T.Helper()
	p.Click("#cancel-action")
	p.Wait(`!document.querySelector("#action")`)
}

func testRelease(t *testing.T, b browser) {
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	longest := durationpb.New(wire.MaxTime*time.Millisecond - time.Second)
	lock := func() (*api.LockResponse, error) {
		return r.locks.Lock(ctx, &api.LockRequest{Names: []string{markup}, Ttl: longest, Wait: longest})
	}
	first, waiter := must(lock()).Fence, later(lock)
	p := b.console(t, r.url, "locks", "400")
	p.row(markup, "–", fmt.Sprint(first), "", "no time limit")
	p.Until(".queue", ", no time limit")
	p.ask(".action button", markup)
	p.Screenshot("console-release")
	p.dismiss()

	// The lock changes hands while the dialog is open.
	p.ask(".action button", fmt.Sprintf("fencing token %d,", first))
	must(r.locks.Unlock(ctx, &api.UnlockRequest{Name: markup, Fence: first}))
	second := must(waiter()).Fence
	p.row(markup, "–", fmt.Sprint(second))
	p.agree("changed nothing. The lease has ended.")
	p.dismiss()

	p.ask(".action button", fmt.Sprintf("fencing token %d,", second))
	p.agree("was released")
	p.Until(".empty:not([hidden])", "No lock is held")
	p.dismiss()
	p.focused("#title")
}

func testSettle(t *testing.T, b browser) {
	const commit, abort = "[aria-label^=Commit]", "[aria-label^=Abort]"
	r, ctx := newRig(t, weensydb.Config{Memcache: anyPort}), t.Context()
	must(r.tx.Prepare(ctx, &api.PrepareRequest{Name: "first", Operations: operations(put("k", "kept"))}))
	p := b.console(t, r.url, "transactions", "")
	p.ask(abort, "frees 1 key")
	p.dismiss()
	p.ask(abort, "first")
	must(r.tx.Commit(ctx, &api.CommitRequest{Name: "first"}))
	p.agree("has already ended")
	p.dismiss()

	evaluate[bool](p, `Date.now = (now => () => now() + 86400e3 * 3)(Date.now), true`) // the browser's clock is wrong
	must(r.tx.Prepare(ctx, &api.PrepareRequest{Name: "second", Operations: operations(put("k", "committed"))}))
	p.Wait(`/^second [\d.]+ (s|min)/.test([0, 2].map(i => document.querySelector("tbody tr")?.cells[i].textContent).join(" "))`)
	p.ask(commit, "applies its changes")
	p.agree("was committed")
	p.dismiss()

	must(r.tx.Prepare(ctx, &api.PrepareRequest{Name: markup, Operations: operations(put("k", "discarded"))}))
	p.row(markup)
	p.ask(abort, markup)
	p.agree("was aborted")
	p.Screenshot("console-abort")
	r.wantValue(t, "k", "committed")
	refused(t, api.Reason_REASON_DECIDED, errOf(r.tx.Commit(ctx, &api.CommitRequest{Name: markup})))

	fmt.Fprint(testutil.Dial(t, r.db.MemcacheAddr()), "begin\r\nset k 0 0 0\r\n\r\nprepare \xff\r\n")
	p.Until("td.action", "Not UTF-8")
}

func testSnapshot(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{})
	must(r.kv.Put(t.Context(), put("k", "v")))
	proxy := newFaultyProxy(t, r.site)
	p := b.console(t, proxy.url, "cluster", "502")
	p.ask("#snapshot", "not a backup")
	p.dismiss()
	r.wantMetrics(t, map[string]float64{"snapshots_total": 0})

	proxy.loseReply("TakeSnapshot")
	p.ask("#snapshot", "The server writes")
	p.agree("Outcome unknown")
	p.Screenshot("console-snapshot")
	r.wantMetrics(t, map[string]float64{"snapshots_total": 1})
	p.agree("Wrote a snapshot of ")
}

func testTransfer(t *testing.T, b browser) {
	c, s := clustertest.StartSharded(t, 1, 3, nil), serve(t, Options{})
	s.SetNode(c.Follower().Node)
	p := b.console(t, "http://"+s.addr, "cluster", "503|504")
	p.ask(".action button", "the leader of shard 0?")
	p.dismiss()
	p.Screenshot("console-transfer")
	testutil.Eventually(t, "a transfer that no election disturbs", func() bool {
		before := c.Leader()
		p.ask(".action button", "Requests pause briefly")
		defer p.dismiss()
		p.Click("#confirm-action")
		p.Until("#action .notice:not(.info)", "")
		result, after := evaluate[string](p, `document.querySelector("#action .notice").textContent`), c.Leader()
		return after != before && result == fmt.Sprintf("Node %d is now the leader of shard 0.", after.Status().ID)
	})
}

func testActionRights(t *testing.T, b browser) {
	file := authtest.File(t, "ada secret read,write,admin")
	g := guard(t, auth.Files{AuthFile: file})
	c, s := clustertest.StartCalm(t, 1, func(c *weensydb.Config) { c.Security = (*weensydb.Security)(g) }), serve(t, Options{Settings: secured(g)})
	s.SetNode(c.Leader().Node)
	ada := s.stubs(t, as("ada", "secret"))
	must(ada.locks.Lock(t.Context(), &api.LockRequest{Names: []string{"nightly"}, Ttl: hour}))
	must(ada.tx.Prepare(t.Context(), &api.PrepareRequest{Name: "order", Operations: operations(put("k", ""))}))
	p := b.console(t, ada.url, "cluster", "401|403")
	p.logIn("ada", "secret")
	p.ask("#snapshot", "The leader writes")
	authtest.Write(t, file, "ada secret read,write")
	must(0, g.Reload())
	p.agree("Permission denied")
	p.dismiss()
	p.Wait(`!document.querySelector("#snapshot")`)
	for view, text := range map[string]string{"locks": "nightly", "transactions": "order", "cluster": "1 of 1 voter"} {
		p.show(view, text)
		p.lacks(".action, #snapshot")
	}
}
