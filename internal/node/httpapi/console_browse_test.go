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
	"google.golang.org/protobuf/proto"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/testutil"
)

// mode selects a mode of the Keys view, and waits for a text.
func (p *tab) mode(name, want string) {
	p.T.Helper()
	p.activate("#mode-" + name)
	p.Until("#view", want)
}

func testTree(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{Cache: true})
	for key, size := range map[string]int{"user:1:name": 10, "user:1:photo": 9000, "user:2:name": 10, "user:count": 1, "page/home": 4000, markup + "\xff:x": 1, "plain": 1} {
		must(r.kv.Put(t.Context(), put(key, strings.Repeat("v", size))))
	}
	p := b.console(t, r.url, "keys", "404")
	p.mode("tree", "7 keys, ")
	p.row("page/", "1", "3.9")
	p.Click(".branch button") // the largest
	p.row("user:1:", "2", "8.")
	p.focused("[aria-expanded=true]")
	p.Screenshot("console-tree")
	p.press(kb.Enter)
	p.Wait(`!document.querySelector(".indent")`)

	p.choose("#delimiters", ":")
	p.row(markup+`\xff:`, "1")
	p.row("Keys at this level", "2")
	p.lacks("#injected")
	p.Click("button.list")
	p.field("#search", "user:")
	p.Until("#summary", "4 keys")
	p.Do(chromedp.EmulateViewport(360, 740))
	p.mode("tree", "4 keys, ")
	p.Wait(`document.documentElement.scrollWidth <= 360`)
	p.Screenshot("console-narrow-tree")
}

func testMailboxTree(t *testing.T, b browser) {
	r, body := newRig(t, weensydb.Config{}), strings.Repeat("m", 100<<10)
	must(r.execute(t.Context(), put("shop:cart", ""), enqueue("shop:é:dead", body, nil), enqueue("shop:orders", body, hour),
		enqueue("mail/out", "", nil), enqueue("jobs", "", nil)))
	p := b.console(t, r.url, "keys", "")
	p.mode("tree", "1 key, 4 messages, 2")
	p.row("shop:", "1", "2", "2")
	p.row("mail/", "0", "1")
	p.row("Mailboxes at this level", "0", "1")
	p.Click(".branch button")
	p.row("shop:é:", "0", "1", "1")
	p.Screenshot("console-tree-mailboxes")
}

// testRefresh checks that the list and the tree say when they were read, by the server's clock.
func testRefresh(t *testing.T, b browser) {
	var years atomic.Int64
	r := newRig(t, weensydb.Config{Cache: true, Now: func() time.Time { return time.Date(2030+int(years.Load()), 6, 6, 0, 0, 0, 0, time.UTC) }})
	p := b.console(t, r.url, "keys", "")
	for _, mode := range []string{"list", "tree"} {
		must(r.kv.Put(t.Context(), put("a:"+mode, "")))
		p.mode(mode, fmt.Sprint("As of ", 2030+years.Load()))
		p.Until("tbody", "a:")
		must(r.db.DeletePrefix(t.Context(), "a:"))
		year := 2030 + years.Add(1)
		testutil.Eventually(t, "a new time", func() bool {
			p.activate(".refresh")
			return evaluate[bool](p, fmt.Sprintf(`document.querySelector(".as-of").textContent.includes("%d-")`, year))
		})
		p.Until(".empty:not([hidden])", "has no keys")
	}
}

func testReload(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{})
	must(r.execute(t.Context(), put("user:1", ""), put("other", "")))
	p := b.console(t, r.url, "locks", "404")
	p.search("nightly")
	p.show("keys")
	p.mode("tree", "2 keys")
	p.search("user:")
	p.Do(chromedp.Reload())
	p.field("#search", "user:")
	p.row("Keys at this level", "1")
	p.show("locks", "No name has this prefix")
	p.field("#search", "nightly")
}

func testPartialTree(t *testing.T, b browser) {
	proxy, turns := newFaultyProxy(t, wideRig(t).site), make(chan struct{}, 1)
	turns <- struct{}{}
	proxy.holdBack(t, "CountKeys", turns)
	p := b.console(t, proxy.url, "keys", "")
	p.mode("tree", "Counting: 9")
	p.Click("#toggle-scan")
	p.Until("#summary", "Stopped: 9")
	p.row("Other prefixes", "≥ 65,")
	p.Screenshot("console-tree-partial")
	close(turns)
	p.Click("#toggle-scan")
	p.Until("#summary", "70,000 keys")
	p.row("Other prefixes", "69,900")
	p.row("", "≥ 1")
	p.Until("#view", "too many prefixes")
}

func testJSON(t *testing.T, b browser) {
	const stored = `{"id":18446744073709551615,"2":[1.10,1e999,{}],"id":"<b id=injected>\"\\,:{\u00e9"}`
	const shown = `{
  "id": 18446744073709551615,
  "2": [
    1.10,
    1e999,
    {}
  ],
  "id": "<b id=injected>\"\\,:{\u00e9"
}`
	r := newRig(t, weensydb.Config{Cache: true})
	must(r.kv.Put(t.Context(), put("k", stored)))
	p := b.console(t, r.url, "keys", "")
	p.edit("k")
	p.press("x") // the field is read-only
	p.field("#value", shown)
	p.Screenshot("console-json")
	p.fill("#flags", "7")
	p.save("Saved.")
	r.wantValue(t, "k", stored)

	p.Click("button.edit")
	p.field("#value", stored)
	for _, text := range []string{`{"a":`, strings.Repeat("[", 3000) + strings.Repeat("]", 3000)} {
		p.fill("#value", text)
		p.choose("#value-notation", "JSON")
		p.Until("#editor", "cannot be formatted")
		p.field("#value", text)
	}
	p.fill("#value", "[1]")
	p.choose("#value-notation", "JSON")
	p.field("#value", "[\n  1\n]")
	p.save("Saved.")
	r.wantValue(t, "k", "[1]")
}

func testFeed(t *testing.T, b browser) {
	r, ctx := newRig(t, weensydb.Config{Memcache: anyPort, Memory: 256 << 20}), t.Context()
	p := b.console(t, r.url, "keys", "")
	p.mode("changes", "Watching: 0 changes")
	must(r.kv.Put(ctx, put(markup+"\xff", markup)))
	large := strings.Repeat("v", 600<<10) // two of them arrive as fragments
	must(r.execute(ctx, put("a", large), put("b", large)))
	must(r.kv.Delete(ctx, &api.DeleteRequest{Key: []byte("a")}))
	fmt.Fprint(testutil.Dial(t, r.db.MemcacheAddr()), "flush_all\r\n")
	p.Until("#summary", "5 changes")
	p.row("", "put", markup+`\xff`, markup)
	p.row("", "put", "a", large[:60]+"…", "600 KiB")
	p.row("", "delete", "a")
	p.Until("tbody tr", "All keys were deleted")
	p.lacks("#injected")
	p.Screenshot("console-feed")

	p.search("k")
	p.Until("#summary", "Watching: 0 changes")
	p.Click("#pause")
	p.Until("#summary", "Paused")
	for range 5 {
		puts := []proto.Message{put("other", "")}
		for i := range 50 {
			puts = append(puts, put(fmt.Sprint("k", i), ""))
		}
		must(r.execute(ctx, puts...))
	}
	p.Click("#pause")
	p.Until("#summary", "250 changes, of which the latest 200")
	p.Wait(`document.querySelectorAll("tbody tr").length === 200`)

	must(0, r.db.Close())
	p.tolerated = "status of 503"
	p.Until("#view", "will resume where it stopped")
	r.SetDB(open(t, weensydb.Config{Dir: t.TempDir()}))
	p.row("", "gap")
	p.Until("#summary", "Watching")
	must(r.kv.Put(ctx, put("k", "after the gap")))
	p.Until("tbody tr", "after the gap")
}
