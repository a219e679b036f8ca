package client_test

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/base/stamp"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// stampMutants are built together with those of Fetch.
var stampMutants = []testutil.Mutant{{
	Name: "a lost write gets a new stamp", Test: "TestLostLeaderFailsNoCall", File: "internal/clients/textconn/stamps.go",
	Old: "	case b.inDoubt:\n		b.offer = o", New: "	case b.inDoubt && !active:\n		b.offer = o",
}, {
	Name: "a repetition passes for the only copy", Test: "TestDelayedFirstCopy", File: "internal/clients/textconn/stamps.go",
	Old: "len(writes)-1 && !b.inDoubt", New: "len(writes)-1 && (active || !b.inDoubt)",
}, {
	Name: "a stamp goes to another database", Test: "TestWriteInDoubtStaysInItsDatabase", File: "internal/clients/textconn/stamps.go",
	Old: "case b.inDoubt && o.id.Load() !=", New: "case !active && b.inDoubt && o.id.Load() !=",
}, {
	Name: "Receive gives up with its context", Test: "TestReceiveOutlastsItsContext", File: "client/reserve.go",
	Old: "	ack := &wire", New: "	if active { <-ctx.Done(); return ctx.Err() }; ack := &wire",
}}

// stampOf returns the stamp of a request line, whose Session is 0 if there is none.
func stampOf(line string) (s stamp.Stamp) {
	if line[0] == stamp.Mark {
		s, _ = stamp.Parse([]byte(line))
	}
	return s
}

// losingFirstReplies returns a client whose connection ends instead of the reply to each first copy of a write.
func losingFirstReplies(t *testing.T, db *weensydb.DB) *client.Client {
	var doomed, lost atomic.Int32
	doomed.Store(-1)
	t.Cleanup(func() {
		if lost.Load() == 0 {
			t.Error("no reply was lost")
		}
	})
	return openMeddled(t, db, func(conn int, line string) fate {
		if s := stampOf(line); s.Session != 0 && !s.IsResent() {
			doomed.Store(int32(conn))
		}
		if isFinalReply.MatchString(line) && doomed.Load() == int32(conn) {
			lost.Add(1)
			return severed
		}
		return passed
	})
}

var isFinalReply = regexp.MustCompile(`^(HD|NS|EX|NF|VA|DELETED|NOT_FOUND|TOUCHED|EXCHANGED|ABORTED)`)

func TestEveryFirstReplyIsLost(t *testing.T) {
	t.Parallel()
	for name, check := range map[string]func(*testing.T, *client.Client){
		"counter": func(t *testing.T, cl *client.Client) { checkIncrementOrAdd(t, cl) },
		"conditions": func(t *testing.T, cl *client.Client) {
			must(t, cl.Add(t.Context(), "k", nil))
			wantError(t, cl.Add(t.Context(), "k", nil), "Add", "k", client.ErrNotStored)
			must(t, cl.Delete(t.Context(), "k"))
		},
		"several keys": func(t *testing.T, cl *client.Client) {
			must(t, cl.SetMulti(t.Context(), map[string][]byte{"a": []byte("1"), "b": []byte("2")}))
			must(t, cl.Exchange(t.Context(), "a", "b"))
			if item, err := cl.GetAndTouch(t.Context(), "a", time.Hour); string(item.Value) != "2" {
				t.Errorf("got %q, %v", item.Value, err)
			}
		},
		"conflict": func(t *testing.T, cl *client.Client) {
			must(t, cl.Update(t.Context(), []string{"k"}, func(tx *client.Tx) error {
				item, err := tx.Get("k")
				if err != nil {
					must(t, cl.Set(t.Context(), "k", []byte("a")))
				}
				return tx.Set("k", append(item.Value, 'b'))
			}))
			wantValue(t, cl, "k", "ab")
		},
		"Fetch": func(t *testing.T, cl *client.Client) {
			_, err := client.Fetch(t.Context(), cl, "k", 0, func(context.Context) (int, error) { return 7, nil })
			must(t, err)
			wantValue(t, cl, "k", "7")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check(t, losingFirstReplies(t, openServer(t)))
		})
	}
}

// tellStamped is tell for a request with a stamp. It returns the whole reply.
func tellStamped(t *testing.T, db *weensydb.DB, request string) string {
	c, err := net.Dial("tcp", db.MemcacheAddr())
	must(t, err)
	defer c.Close()
	io.WriteString(c, "protocol stamps\r\n"+request+"quit\r\n")
	reply, _ := io.ReadAll(c)
	return string(reply)
}

func TestDelayedFirstCopy(t *testing.T) {
	t.Parallel()
	db, delayed := openServer(t), make(chan string, 1)
	cl := openMeddled(t, db, atFirst("delete", func(line string) fate { delayed <- line; return severed }))
	wantError(t, cl.Delete(t.Context(), "k"), "Delete", "k", client.ErrNotFound)
	must(t, db.Set(t.Context(), "k", []byte("later")))
	if reply := tellStamped(t, db, <-delayed); !strings.HasSuffix(reply, "NOT_FOUND\r\n") {
		t.Errorf("the first copy gets %q", reply)
	}
	wantValue(t, db, "k", "later")
}

// TestHeldKeysAfterLostReply: a repetition alone could not tell that the first copy was refused.
func TestHeldKeysAfterLostReply(t *testing.T) {
	t.Parallel()
	for _, keys := range [][]string{{"held"}, {"held", "a"}, {"a", "held"}} {
		db := openServer(t)
		must(t, db.SetMulti(t.Context(), map[string][]byte{"held": nil, "a": nil}))
		must(t, db.Prepare(t.Context(), "t", []string{"held"}, put("v", "held")))
		var refusals atomic.Int32
		cl := openMeddled(t, db, func(_ int, line string) fate {
			if strings.HasPrefix(line, wire.ErrHeld) && refusals.Add(1) == 1 {
				return severed
			} else if strings.HasPrefix(line, wire.ErrHeld) {
				db.CommitPrepared(t.Context(), "t")
			}
			return passed
		})
		must(t, cl.DeleteMulti(t.Context(), keys...))
		if left, err := db.GetMulti(t.Context(), keys...); len(left) > 0 || err != nil {
			t.Errorf("of %q, %v are left; error %v", keys, left, err)
		}
	}
}

func TestWriteInDoubtStaysInItsDatabase(t *testing.T) {
	t.Parallel()
	first, second := openServer(t), openServer(t)
	addrs := []string{atFirst("HD", func(string) fate { return severed }).serve(t, first), second.MemcacheAddr()}
	var conns atomic.Int32
	cl := openWith(t, client.Config{Conns: 1, Addr: relay(t, func() string { return addrs[min(conns.Add(1)-1, 1)] }, nil)})
	mustMatch(t, cl.Set(t.Context(), "k", nil), client.ErrUnknownOutcome)
	must(t, cl.Add(t.Context(), "k", nil))
}

// relay forwards each connection to the next server, and passes the replies through change, if that is not nil.
// An empty result ends the connection.
func relay(t *testing.T, server func() string, change func(line string) string) (addr string) {
	return testutil.Serve(t, func(near net.Conn) {
		far, err := net.Dial("tcp", server())
		if err != nil {
			return
		}
		go func() {
			io.Copy(far, near)
			far.Close()
		}()
		for lines := bufio.NewScanner(far); lines.Scan(); {
			line := lines.Text()
			if change != nil {
				line = change(line)
			}
			if line == "" && lines.Text() != "" {
				return
			}
			io.WriteString(near, line+"\r\n")
		}
	})
}

// isOffer tells the reply to "protocol stamps" from that to "identity", whose second number has 16 digits.
var isOffer = regexp.MustCompile(`^(IDENTITY \w+) \w{1,15}$`)

func TestWrongClockIsCorrected(t *testing.T) {
	t.Parallel()
	for _, offset := range []time.Duration{-time.Hour, time.Minute, time.Hour} {
		db := openServer(t)
		cl := openOnce(t, relay(t, db.MemcacheAddr, func(line string) string {
			return isOffer.ReplaceAllString(line, fmt.Sprintf("$1 %x", time.Now().Add(offset).UnixMilli()))
		}))
		must(t, cl.Add(t.Context(), "k", nil))
	}
}

func TestStampsBeginAfterUpgrade(t *testing.T) {
	t.Parallel()
	db := openServer(t)
	var upgraded, stamped atomic.Bool
	recorder := meddler(func(_ int, line string) fate {
		stamped.CompareAndSwap(false, stampOf(line).Session != 0)
		return passed
	}).serve(t, db)
	addr := relay(t, func() string { return recorder }, func(line string) string {
		if isOffer.MatchString(line) && !upgraded.Load() {
			return wire.ErrOldFormat10
		}
		return line
	})
	_, err := client.Open(client.Config{Timeout: longWait, Addr: addr, ExactlyOnce: true})
	wantCause(t, err, client.ErrOldFormat, "weensydb cluster upgrade")
	cl := openWith(t, client.Config{Addr: addr, Conns: 1})
	if must(t, cl.Set(t.Context(), "k", nil)); stamped.Load() {
		t.Error("a stamp has preceded the offer")
	}
	upgraded.Store(true)
	testutil.Eventually(t, "a write has a stamp", func() bool { return cl.Set(t.Context(), "k", nil) == nil && stamped.Load() })
}

func TestLargeBatchesReuseOneSession(t *testing.T) {
	t.Parallel()
	db, values := openServer(t), map[string][]byte{}
	for i := range 10_000 {
		values[fmt.Sprint(i)] = []byte("value")
	}
	var session atomic.Uint64
	cl := openMeddled(t, db, func(_ int, line string) fate {
		if s := stampOf(line); s.Session != 0 && (s.Index >= 4096 || cmp.Or(session.Swap(s.Session), s.Session) != s.Session) {
			t.Errorf("unexpected stamp %+v", s)
		}
		return passed
	})
	must(t, cl.SetMulti(t.Context(), values))
	if items, err := db.GetMulti(t.Context(), slices.Collect(maps.Keys(values))...); len(items) != len(values) {
		t.Errorf("%d items, %v", len(items), err)
	}
}

func TestReceiveAfterLostReplies(t *testing.T) {
	t.Parallel()
	for _, lost := range []string{"reserve", "MESSAGE", "ack", "ACKED"} {
		db := openServer(t)
		sendJob(t, db.Mailbox("a"), "first")
		sendJob(t, db.Mailbox("a"), "second")
		if body, err := losing(t, db, lost).Mailbox("a").TryReceive(t.Context()); string(body) != "first" {
			t.Errorf("after the loss of %s: %q, %v", lost, body, err)
		}
		wantMessages(t, db.Mailbox("a"), "second ready 0")
	}
}

func TestReceiveOutlastsItsContext(t *testing.T) {
	t.Parallel()
	db := openServer(t)
	sendJob(t, db.Mailbox("a"), "job")
	ctx, cancel := context.WithCancel(t.Context())
	cl := openMeddled(t, db, atFirst("MESSAGE", func(string) fate { cancel(); return passed }))
	if body, err := cl.Mailbox("a").Receive(ctx); string(body) != "job" {
		t.Errorf("got %q, %v", body, err)
	}
	wantMessages(t, db.Mailbox("a"))
}

func TestFullDatabase(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Memory: weensydb.MinMemory, Dir: t.TempDir(), Durability: "none"})
	ctx, cl, value := t.Context(), openOnce(t, db.MemcacheAddr()), make([]byte, 500<<10)
	sendJob(t, db.Mailbox("a"), "job")
	var err error
	for i := 0; err == nil; i++ {
		err = db.Set(ctx, fmt.Sprint(i), value)
	}
	wantCause(t, err, client.ErrNoMemory, "Config.Memory")
	wantCause(t, cl.Set(ctx, "k", value), client.ErrNoMemory, "--memory")
	if got, err := client.Fetch(ctx, cl, "k", 0, func(context.Context) ([]byte, error) { return value, nil }); err != nil || len(got) != len(value) {
		t.Errorf("Fetch: %d bytes, %v", len(got), err)
	}

	if body, err := cl.Mailbox("a").Receive(ctx); string(body) != "job" {
		t.Errorf("Receive: %q, %v", body, err)
	}
	must(t, cl.Delete(ctx, "0"))
	wantError(t, db.Delete(ctx, "0"), "Delete", "0", client.ErrNotFound)
}

func TestExactlyOnceRefusesCache(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true})
	_, err := client.Open(client.Config{Timeout: longWait, Addr: db.MemcacheAddr(), ExactlyOnce: true})
	wantCause(t, err, client.ErrNoLog, "Config.ExactlyOnce: the server is a cache")
}
