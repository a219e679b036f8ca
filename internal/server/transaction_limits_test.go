package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// Every limit of a transaction, on both listeners: the last that fits, and then a
// request more.

// Items of which a few are as much as a transaction may read, write or replace: so many
// that are nearly as large as an item can be, and a last one. Lengths of values in bytes.
const (
	fullValue = 1<<20 - 100
	fulls     = store.MaxTransaction / fullValue
	lastValue = store.MaxTransaction - fulls*fullValue
)

// A wording writes requests in the words of a listener.
type wording struct{ onWeensy bool }

func (wording) get(key string) string { return "get " + key + "\r\n" }

func (wording) delete(key string) string { return "delete " + key + "\r\n" }

func (w wording) set(key string, n int) string {
	if w.onWeensy {
		return fmt.Sprintf("set %s %d\r\n%s", key, n, strings.Repeat("v", n))
	}
	return fmt.Sprintf("set %s 0 0 %d\r\n%s\r\n", key, n, strings.Repeat("v", n))
}

// onAll is a request on each of the items that are there, but for one.
func onAll(request func(key string) string) (all []string) {
	for i := range fulls {
		all = append(all, request(fmt.Sprint("full", i)))
	}
	return append(all, request("last"))
}

// limitTests make up requests that just fit a transaction, and one that is too much.
var limitTests = []struct {
	name string
	late bool // only commit can tell
	fill func(w wording) (fit []string, more string)
}{
	{"commands", false, func(w wording) ([]string, string) {
		return slices.Repeat([]string{w.get("nobody")}, store.MaxRequests), w.get("nobody")
	}},
	{"bytes of commands", false, func(w wording) (fit []string, more string) {
		left := store.MaxTransaction
		for left > 1_000_000 {
			fit = append(fit, w.set("other", 900_000))
			left -= len(fit[0])
		}
		words := len(w.set("other", 100_000)) - 100_000
		return append(fit, w.set("other", left-words)), w.get("nobody")
	}},
	{"values that are read", true, func(w wording) ([]string, string) { return onAll(w.get), w.get("one") }},
	{"values that are removed", true, func(w wording) ([]string, string) { return onAll(w.delete), w.delete("one") }},
	{"values that are written", true, func(w wording) ([]string, string) {
		exchanges := slices.Repeat([]string{"exch full0 full1\r\n"}, fulls/2) // each writes two
		return append(exchanges, w.set("last", lastValue)), w.set("one", 1)
	}},
}

func TestTransactionLimits(t *testing.T) {
	testutil.Heavy(t)
	db := openWith(t, func(c *weensydb.Config) { c.Cache, c.Dir, c.Memory = true, "", 512<<20 })
	at := addresses{db.WeensyAddr(), db.MemcacheAddr()}
	for i, listener := range []string{"weensy", "memcache"} {
		addr, onWeensy := at.of(i)
		if testing.Short() && onWeensy {
			continue
		}
		w, c := wording{onWeensy}, dial(t, addr)
		for _, test := range limitTests {
			t.Run(listener+"/"+test.name, func(t *testing.T) {
				fit, more := test.fill(w)
				if test.late {
					w.prepare(t, c)
				}
				c.queue(t, fit)
				if last := c.commit(t); !strings.HasPrefix(last, "COMMITTED #") {
					t.Errorf("what fits: %.100q", last)
				}
				const tooLarge = "SERVER_ERROR transaction too large"
				if test.late {
					w.prepare(t, c) // again
					c.queue(t, fit)
					c.ask(t, more, "QUEUED\r\n")
				} else {
					c.queue(t, fit)
					c.ask(t, more, tooLarge+"\r\n")
				}
				if last, want := c.commit(t), fmt.Sprintf("ABORTED %d %s", len(fit)+1, tooLarge); last != want {
					t.Errorf("one more: %.100q, want %q", last, want)
				}
			})
		}
	}
	t.Run("a get counts its keys", func(t *testing.T) {
		c := dial(t, db.MemcacheAddr())
		many := "get" + strings.Repeat(" nobody", store.MaxRequests-1) + "\r\n"
		c.queue(t, []string{many, "get nobody\r\n"})
		if last := c.commit(t); !strings.HasPrefix(last, "COMMITTED #") {
			t.Errorf("what fits: %q", last)
		}
		c.queue(t, []string{many})
		c.ask(t, "get nobody nobody\r\n", "SERVER_ERROR transaction too large\r\n")
	})
}

// prepare sets all items.
func (w wording) prepare(t *testing.T, c *conn) {
	t.Helper()
	set := func(key string) string { return w.set(key, fullValue) }
	for _, request := range append(onAll(set)[:fulls], w.set("last", lastValue), w.set("one", 1)) {
		c.send(t, request)
		if line, err := readLine(c.in); !strings.HasPrefix(line, "STORED") {
			t.Fatalf("%.50q: %q (%v)", request, line, err)
		}
	}
}

// queue begins a transaction.
func (c *conn) queue(t *testing.T, requests []string) {
	t.Helper()
	go c.Write([]byte("begin\r\n" + strings.Join(requests, "")))
	c.expect(t, "OK\r\n"+strings.Repeat("QUEUED\r\n", len(requests)))
}

// commit returns the last line that a transaction is answered.
func (c *conn) commit(t *testing.T) string {
	t.Helper()
	c.send(t, "commit\r\n")
	for {
		line, err := readLine(c.in)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(line, "COMMITTED") || strings.HasPrefix(line, "ABORTED") {
			return line
		}
	}
}
