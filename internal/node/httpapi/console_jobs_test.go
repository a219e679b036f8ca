//go:build integration

package httpapi

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/auth"
	"weensydb/internal/testutil/authtest"
)

func testJobs(t *testing.T, b browser) {
	var seconds atomic.Int64
	now := func() time.Time { return time.Unix(2e9+seconds.Load(), 0) }
	r, ctx := newRig(t, weensydb.Config{Memcache: anyPort, Now: now}), t.Context()
	send := func(body string) string {
		return fmt.Sprint(must(r.mail.Send(ctx, &api.SendRequest{Mailbox: markup, Body: []byte(body)})).Number)
	}
	leased, binary, long := send(markup), send("a\n\u202e\xff"), send(strings.Repeat("x", 512)+strings.Repeat("y", 2048))
	converse(t, r.db, "begin\r\nafter 3600000\r\nsend "+markup+" 5\r\nlater\r\ncommit\r\n"+sends("full", 100, 100_000))
	for i := range 17 {
		send(fmt.Sprintf(`{"job": %d}`, i))
	}
	must(r.mail.Take(ctx, &api.TakeRequest{Mailbox: markup, Ttl: hour}))
	must(r.locks.Lock(ctx, &api.LockRequest{Names: []string{"nightly"}, Ttl: hour, Holder: "worker-7"}))
	seconds.Add(90)

	p := b.console(t, r.url, "locks", "")
	p.row("nightly", "worker-7", "", "1 min 30 s")
	p.show("mailboxes")
	p.row(markup, "21", "1", "1", "0", "1 min 30 s", "", "0%")
	p.Until("tbody .badge.warning", "%")
	p.Screenshot("console-backlog")

	p.Click(".action button")
	p.Until("#peek-title", markup)
	p.row(leased, "leased", "1", "1 min 30 s", markup)
	p.row(binary, "ready", "0", "1 min 30 s", `a\n\u{202e}\xff`)
	p.row(long, "ready", "0", "", strings.Repeat("x", 512)+"and 2 KiB more")
	p.row("", "delayed", "0", "due in 58 min 30 s", "later")
	p.lacks("#injected, #peek img")
	p.Screenshot("console-peek")
	p.Click("#peek .pager button:last-child")
	p.Until("#peek tbody tr", `{"job": 16}`)
	send("newest")
	p.Click("#peek .refresh")
	p.Until("#peek tbody", "newest")
	p.Do(chromedp.EmulateViewport(360, 740))
	p.Wait(`document.documentElement.scrollWidth <= 360`)
	p.Screenshot("console-narrow-peek")
	p.press(kb.Escape)
	p.Wait(`!document.querySelector("#peek")`)
	p.focused(".action button")
	p.row(markup, "22", "1", "1")
}

func testPeekRights(t *testing.T, b browser) {
	s := guardedSite(t, auth.Files{AuthFile: authtest.File(t, "worker secret read,write jobs", "viewer secret read,admin")})
	worker := s.stubs(t, as("worker", "secret"))
	must(worker.mail.Send(t.Context(), &api.SendRequest{Mailbox: "jobs", Body: []byte("private")}))

	p := b.console(t, worker.url, "mailboxes", "401")
	p.logIn("viewer", "secret")
	p.row("jobs", "1")
	p.lacks(".action")

	p = b.console(t, worker.url, "mailboxes", "401")
	p.logIn("worker", "secret")
	p.row("jobs", "1")
	p.Click(".action button")
	p.Until("#peek", "private")
}

func testDeadLetters(t *testing.T, b browser) {
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	send := func(body string) {
		must(r.mail.Send(ctx, &api.SendRequest{Mailbox: "orders:dead", Body: []byte(body)}))
	}
	long := strings.Repeat("x", 600) + markup
	for _, body := range []string{"leased", long, "junk"} {
		send(body)
	}
	must(r.mail.Take(ctx, &api.TakeRequest{Mailbox: "orders:dead", Ttl: hour}))
	want := []string{long + " READY 0"}
	for i := range 30 {
		body := fmt.Sprint(i)
		if i >= 17 { // too much for one page
			body += strings.Repeat("l", 100<<10)
		}
		send(body)
		want = append(want, body+" READY 0")
	}

	const second = "#peek tbody tr:nth-child(2) "
	p := b.console(t, r.url, "mailboxes", "409")
	p.activate(".action button")
	p.activate(second + ".open")
	p.field("#body", long)
	p.Screenshot("console-message")
	p.Click("#close-message")
	p.lacks("#peek tbody tr:first-child .move")
	p.Screenshot("console-dead-letters")
	p.ask(second+".move", "Retry message")
	p.agree("Sent 1 message to orders.")
	p.dismiss()
	p.Until(second, "junk")
	p.ask(second+".danger", "cannot be undone")
	p.agree("Discarded 1 message.")
	p.dismiss()
	p.focused("#peek button")

	p.ask(`[aria-label="Retry the 31 messages"]`, "orders:dead")
	send("later")
	p.Screenshot("console-retry")
	p.agree("Sent 30 messages to orders. Left 1 leased or delayed message in place.")
	p.dismiss()
	r.wantMessages(t, "orders", want...)
	r.wantMessages(t, "orders:dead", "leased LEASED 1", "later READY 0")
	p.ask(`[aria-label="Discard the 2 messages"]`, "cannot be undone")
	p.agree("Discarded 1 message.")
	r.wantMessages(t, "orders:dead", "leased LEASED 1")
}

// testFailedRetry checks that a refusal and a lost reply neither lose nor duplicate a message.
func testFailedRetry(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{})
	must(r.execute(t.Context(), enqueue("failed", "delayed", hour), enqueue("failed", "a", nil), enqueue("failed", "b", nil)))
	proxy := newFaultyProxy(t, r.site)
	p := b.console(t, proxy.url, "mailboxes", "400|409|502")
	p.activate(".action button")
	p.ask("#peek tbody .move", "Move message")
	p.fill("#target", "not a name")
	p.press(kb.Enter)
	p.Until("#action [role=alert]", "This attempt removed no message.")
	r.wantMessages(t, "failed", "delayed DELAYED 0", "a READY 0", "b READY 0")
	p.fill("#target", "jobs")
	proxy.loseReply("RemoveMessages")
	p.agree("Outcome unknown")
	p.agree("An earlier attempt may have succeeded. No such message is left.")
	p.dismiss()

	proxy.loseReply("RemoveMessages")
	p.ask(`[aria-label="Move the 2 messages"]`, "failed")
	p.fill("#target", "jobs")
	p.agree("Outcome unknown")
	p.agree("Sent 1 message to jobs. An earlier attempt may have done more.")
	r.wantMessages(t, "jobs", "delayed READY 0", "a READY 0", "b READY 0")
	p.Until("#peek .empty:not([hidden])", "The mailbox is empty")
}
