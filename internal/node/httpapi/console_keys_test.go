//go:build integration

package httpapi

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"google.golang.org/protobuf/proto"

	"weensydb"
	"weensydb/api"
)

func (s *stubs) wantValue(t *testing.T, key, want string) *api.Item {
	t.Helper()
	reply, err := s.kv.Get(t.Context(), get(key))
	if err != nil {
		t.Fatalf("%q: %v", key, err)
	}
	item := reply.Item
	if string(item.Value) != want {
		t.Errorf("%q is %.100q, want %.100q", key, item.Value, want)
	}
	return item
}

func testConflict(t *testing.T, b browser) {
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	must(r.kv.Put(ctx, &api.PutRequest{Key: []byte("k"), Value: []byte("first"), Flags: 4294967295}))
	p := b.console(t, r.url, "keys", "404|409")
	p.edit("k")
	must(r.kv.Touch(ctx, &api.TouchRequest{Key: []byte("k"), Ttl: hour})) // it keeps the CAS token
	touched := r.wantValue(t, "k", "first")
	p.fill("#value", "second")
	p.save("Saved. It expires at ")
	saved := r.wantValue(t, "k", "second")
	if same(t, saved.ExpireTime, touched.ExpireTime); saved.Flags != touched.Flags {
		t.Errorf("the flags became %d", saved.Flags)
	}

	p.fill("#value", "mine")
	must(r.kv.Put(ctx, &api.PutRequest{Key: []byte("k"), Value: []byte(markup), Flags: 7}))
	p.save("The item has changed")
	p.field("#value", "mine")
	p.field("#theirs", markup)
	r.wantValue(t, "k", markup)
	p.Screenshot("console-conflict")
	p.Click("#overwrite")
	p.Until("#editor-message", "Saved.")
	if item := r.wantValue(t, "k", "mine"); item.Flags != saved.Flags || !proto.Equal(item.ExpireTime, saved.ExpireTime) {
		t.Errorf("the item lacks the flags or the expiry of the form: %v", item)
	}

	must(r.kv.Put(ctx, &api.PutRequest{Key: []byte("k"), Value: []byte("newer"), Expiry: &api.PutRequest_Ttl{Ttl: hour}}))
	p.Click("#delete")
	p.Click("#confirm")
	p.Until(`#editor[aria-busy=false]`, "Not deleted.")
	p.Click("#adopt")
	p.field("#value", "newer")
	must(r.kv.Delete(ctx, &api.DeleteRequest{Key: []byte("k")}))
	p.save("was deleted")
	p.Click("#overwrite")
	p.Until("#editor-message", "Saved.")
	if r.wantValue(t, "k", "newer").ExpireTime == nil {
		t.Error("the item was created again without its expiry")
	}
}

// testKeyboard creates, finds, changes and deletes an item without the mouse.
func testKeyboard(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{Memcache: anyPort})
	must(r.kv.Put(t.Context(), put("user:1", "")))
	p := b.console(t, r.url, "", "404")
	p.Until("#state", "Live")
	p.press(kb.Tab)
	p.focused("#skip")
	p.press(kb.Tab + kb.Tab + kb.Tab + kb.Tab + kb.Enter)
	p.Until("#title", "Locks")
	p.press("5")
	p.Until("#title", "Mailboxes")
	p.press("?")
	p.focused("#help *")
	p.Screenshot("console-help")
	p.press(kb.Escape + "1n")
	p.focused("#key")
	p.press("user:2" + kb.Enter + "hello")
	p.Do(chromedp.KeyEvent(kb.Enter, chromedp.KeyModifiers(chromedp.ModifierCtrl)))
	p.Until("#editor-message", "Saved.")
	r.wantValue(t, "user:2", "hello")

	p.press(kb.Escape)
	p.Wait(`!document.querySelector("#editor")`)
	p.press("/user:" + kb.Enter)
	p.Until("#summary", "2 keys")
	p.press(kb.ArrowDown + kb.ArrowDown + kb.Enter)
	p.field("#value", "hello")
	p.press("x" + kb.Escape + kb.Escape)
	p.Until("#editor-message", "not saved")
	p.press(kb.Enter) // keep editing
	p.focused("#value")
	p.field("#value", "xhello")
	p.press(kb.Escape + kb.Tab + kb.Enter) // discard
	p.focused("tr:nth-child(2) button.key")
	r.wantValue(t, "user:2", "hello")

	p.press(kb.Enter)
	p.focused(`[aria-busy=false] #value`)
	p.press(strings.Repeat(kb.Tab, 4) + kb.Enter + kb.Tab + kb.Enter) // Delete, and confirm
	p.Until("#summary", "1 key")
	p.focused("button.key")
	refused(t, api.Reason_REASON_NOT_FOUND, errOf(r.kv.Get(t.Context(), get("user:2"))))

	// The focus stays on a row while the rows around it change.
	r.heat(t, "user:1")
	p.press("2")
	p.row("user:1")
	p.press(kb.Tab + kb.Tab)
	must(r.kv.Put(t.Context(), put("hotter", "")))
	r.heat(t, "hotter")
	p.Until("tbody tr", "hotter")
	p.Wait(`document.activeElement.textContent === "user:1"`)
}

func testPaging(t *testing.T, b browser) {
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	var want, names []string
	for i := range 230 {
		want = append(want, fmt.Sprintf("a%03d", i))
		must(r.kv.Put(ctx, put(want[i], "")))
		if names = append(names, want[i]); len(names) == 46 {
			must(r.locks.Lock(ctx, &api.LockRequest{Names: names, Ttl: hour}))
			names = nil
		}
	}
	must(r.kv.Put(ctx, put("other", "")))
	p := b.console(t, r.url, "keys", "400|404")
	p.Until("#summary", "100 keys")
	p.search("a")
	var got []string
	for page, count := range []int{100, 100, 30} {
		if page > 0 {
			p.Click(".pager button:last-child")
		}
		p.Until(".results", fmt.Sprintf("%d keys on this page", count))
		got = append(got, evaluate[[]string](p, `[...document.querySelectorAll("button.key")].map(b => b.textContent)`)...)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the pages have %q", got)
	}
	p.Click("#new-key")
	p.fill("#key", "a000 belongs to the first page")
	p.save("Saved.")
	p.closeEditor()
	p.Until(".results", "30 keys on this page")
	p.Click(".pager button:last-child") // there is no further page
	p.Click(".pager button")
	p.Until(".results", "100 keys on this page")
	p.Until(".pager", "Page 2")

	p.show("locks", "a099")
	p.Click(".pager button:last-child")
	p.Until("tbody tr", "a100")
	p.search("a22")
	p.Wait(`document.querySelectorAll("tbody tr").length === 10`)

	p.show("keys", "100 keys on this page")
	r.SetDB(open(t, weensydb.Config{Dir: t.TempDir()})) // it rejects the page token, as after a restore
	p.Click(".pager button:last-child")
	p.Until("#view", "the search began again")
	p.Until("#view", "No key has this prefix")
}

// testScan stops a search that takes long, and continues it.
func testScan(t *testing.T, b browser) {
	db := open(t, weensydb.Config{Cache: true})
	for i := range 1000 {
		must(0, db.Set(t.Context(), fmt.Sprint(i), nil))
	}
	s := serve(t, Options{})
	s.SetDB(db)
	proxy, turns := newFaultyProxy(t, s), make(chan struct{}, 1)
	p := b.console(t, proxy.url, "keys", "")
	p.Until("#summary", "100 keys")
	proxy.holdBack(t, "List", turns)
	p.search("59")
	p.row("59", "exact match") // before the first page
	p.Screenshot("console-scan")
	p.press(kb.Escape)
	p.Until("#summary", "Stopped")
	close(turns)
	p.Click("#toggle-scan")
	p.Wait(`document.querySelector("#summary").textContent === "11 keys"`)
}

func testBytes(t *testing.T, b browser) {
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	p := b.console(t, r.url, "keys", "")
	for i, c := range []struct{ value, notation string }{
		{"\nplain \\n text\u00a0👩\u200d💻\n", "Text"}, {"a\r\nb\r", "Escaped"}, {"\ufeffBOM", "Escaped"}, {"\x00\xff\xc3\\x41\n\u202e", "Escaped"},
	} {
		key := fmt.Sprint("k\xff\n", i)
		must(r.kv.Put(ctx, put(key, c.value)))
		p.edit(fmt.Sprint(`k\xff\n`, i))
		p.field("#value-notation", c.notation)
		p.press("x")
		p.save("Saved.")
		r.wantValue(t, key, "x"+c.value)
		p.choose("#value-notation", "Hex")
		p.Do(chromedp.Focus(chromedp.CSS("#value")))
		p.press("fe ")
		p.save("Saved.")
		r.wantValue(t, key, "\xfex"+c.value)
		p.closeEditor()
	}

	large := strings.Repeat("\xff\r\n0123456", 100_000)
	must(r.kv.Put(ctx, put("large", large)))
	p.edit("large")
	p.Wait(`(area => area.readOnly && area.value.length < 20000)(document.querySelector("#value"))`)
	p.Screenshot("console-large")
	p.fill("#flags", "3")
	p.choose("#expiry", "ttl")
	p.save("Saved.")
	if item := r.wantValue(t, "large", large); item.Flags != 3 || time.Until(item.ExpireTime.AsTime()) < 30*time.Minute {
		t.Errorf("flags %d, expiry %v", item.Flags, item.ExpireTime)
	}
	file := filepath.Join(t.TempDir(), "value")
	must(0, os.WriteFile(file, []byte("\x89PNG\r\n"), 0o600))
	p.Do(chromedp.SetUploadFiles(chromedp.CSS("#value-file"), []string{file}))
	p.field("#value", `\x89PNG\r`+"\n")
	p.save("Saved.")
	r.wantValue(t, "large", "\x89PNG\r\n")
}

func testInvalidInput(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{MaxItemSize: 1024})
	must(r.kv.Put(t.Context(), put("taken", "theirs")))
	p := b.console(t, r.url, "keys", "409")
	p.search(`App\Models`)
	p.Until("#view", "Invalid escape")
	p.Click("#new-key")
	p.save("1 to 250 bytes")
	p.fill("#key", "taken")
	p.fill("#value", strings.Repeat("é", 510))
	p.save("at most 1,024 bytes")
	p.fill("#value", "m")
	p.choose("#value-notation", "Hex")
	p.fill("#value", "6d 6")
	p.save("two hexadecimal digits")
	p.fill("#value", "6d 65")
	p.fill("#flags", "4294967296")
	p.save("The flags must be")
	p.fill("#flags", "1")
	p.save("already exists")
	r.wantValue(t, "taken", "theirs")
	p.Click("#rename")
	p.save("already exists")
	p.fill("#key", "free") // "Overwrite" would now replace an item that the form does not name
	p.Wait(`!document.querySelector("#overwrite")`)
	p.save("Saved.")
	r.wantValue(t, "free", "me")
}

// testLostReply retries a write that took effect, with a request ID and, in a cache, without one.
func testLostReply(t *testing.T, b browser) {
	for cache, want := range map[bool]string{false: "Saved.", true: "The server has your version."} {
		r := newRig(t, weensydb.Config{Cache: cache})
		must(r.kv.Put(t.Context(), put("k", "old")))
		proxy := newFaultyProxy(t, r.site)
		p := b.console(t, proxy.url, "keys", "409|502")
		proxy.loseReply("Put")
		p.edit("k")
		p.fill("#value", "new")
		p.save("Outcome unknown")
		p.Screenshot("console-unknown")
		first := r.wantValue(t, "k", "new")
		p.Click("#close")
		p.Until("#editor-message:has(#close-anyway)", "Outcome unknown")
		p.Click("#retry")
		p.Until("#editor-message", want)
		same(t, r.wantValue(t, "k", "new"), first)

		proxy.loseReply("Delete")
		p.Click("#delete")
		p.Click("#confirm")
		p.Until("#editor[aria-busy=false]", "Outcome unknown")
		p.Click("#close")
		p.Click("#close-anyway")
		p.Wait(`!document.querySelector("#editor")`)

		proxy.loseReply("Put")
		p.Click("#new-key")
		p.fill("#key", "new")
		p.save("Outcome unknown")
		p.Wait(`document.querySelector("#key").readOnly`) // the doubt is about this key
	}
}

func testDeletePrefix(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{})
	for _, key := range []string{markup + "1", markup + "2", "other"} {
		must(r.kv.Put(t.Context(), &api.PutRequest{Key: []byte(key)}))
	}
	p := b.console(t, r.url, "keys", "404")
	if p.Until("#summary", "3 keys"); evaluate[bool](p, `document.querySelector('#delete-prefix').checkVisibility()`) {
		t.Error("the console offers to delete the empty prefix")
	}
	p.search(markup)
	p.Until("#summary", "2 keys")
	p.Click("#delete-prefix")
	p.focused("#cancel-prefix")
	p.Click("#cancel-prefix")
	r.wantValue(t, markup+"1", "")

	p.fill("#search", "other") // without a search, it does not count
	p.Click("#delete-prefix")
	p.Until(".notice.warning", "begins with "+markup)
	p.Screenshot("console-delete-prefix")
	p.Click("#confirm-prefix")
	p.Until(".notice.good", "Deleted 2 keys")
	p.Until("#summary", "0 keys")
	r.wantValue(t, "other", "")
}
