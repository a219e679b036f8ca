package client_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// A watching is a watch that a test reads event by event.
type watching struct {
	t     *testing.T
	pull  func() (client.Event, error, bool)
	start uint64
}

// startWatch returns when the watch has reported its starting position.
func startWatch(t *testing.T, cl *client.Client, prefix string, options ...client.WatchOption) *watching {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), longWait)
	pull, stop := iter.Pull2(cl.Watch(ctx, prefix, options...))
	t.Cleanup(func() { cancel(); stop() })
	first, err, _ := pull()
	if err != nil || len(first.Changes) > 0 {
		t.Fatalf("the first event is %+v, %v", first, err)
	}
	return &watching{t, pull, first.Position}
}

// next skips progress.
func (w *watching) next() (client.Event, error) {
	for {
		if event, err, ok := w.pull(); !ok || err != nil || len(event.Changes) > 0 {
			return event, err
		}
	}
}

// describeChanges has "KEY=VALUE", "-KEY" or "flush" for each change, with spaces between.
func describeChanges(event client.Event) string {
	var changes []string
	for _, c := range event.Changes {
		changes = append(changes, map[client.ChangeKind]string{
			client.Stored: fmt.Sprintf("%s=%s", c.Item.Key, c.Item.Value), client.Deleted: "-" + c.Item.Key, client.Flushed: "flush",
		}[c.Kind])
	}
	return strings.Join(changes, " ")
}

// want checks the next event against its description.
func (w *watching) want(changes string) client.Event {
	w.t.Helper()
	event, err := w.next()
	if got := describeChanges(event); err != nil || got != changes {
		w.t.Fatalf("got event %.200q (%v), want %.200q", got, err, changes)
	}
	return event
}

func TestWatchFollowsAPrefixOrAKey(t *testing.T) {
	t.Parallel()
	db, ctx := openServer(t), t.Context()
	cl := openClient(t, db.WeensyAddr())
	must(t, cl.Set(ctx, "a/0", []byte("before")))
	position, err := cl.Position(ctx)
	must(t, err)
	prefix, key := startWatch(t, cl, "a/"), startWatch(t, cl, "a/1", client.ExactKey())
	if prefix.start != position || position == 0 {
		t.Errorf("the watch starts at %d, and Position is %d", prefix.start, position)
	}

	expiry := time.Now().Add(1000 * time.Hour).Truncate(time.Second)
	large := strings.Repeat("0123456789\r\n", 30_000)
	must(t, cl.Set(ctx, "b", []byte("other")))
	must(t, cl.Set(ctx, "a/1", []byte("one"), client.Flags(7), client.ExpireAt(expiry)))
	stored, err := cl.Get(ctx, "a/1")
	must(t, err)
	must(t, cl.Update(ctx, []string{"a/1", "a/12"}, func(tx *client.Tx) error {
		must(t, tx.Delete("a/1"))
		return tx.Set("a/12", []byte(large))
	}))
	tell(t, db, "ms YS8gDQo= 0 b\r\n\r\n")
	tell(t, db, "flush_all\r\n")

	if item := prefix.want("a/1=one").Changes[0].Item; item.Flags != 7 || !item.Expiry.Equal(expiry) || item.CAS != stored.CAS {
		t.Errorf("the event has %+v, and Get %+v", item, stored)
	}
	if item := prefix.want("-a/1 a/12=" + large).Changes[1].Item; !item.Expiry.IsZero() {
		t.Errorf("an item without expiry has %v", item.Expiry)
	}
	prefix.want("a/ \r\n=")
	prefix.want("flush")
	key.want("a/1=one")
	key.want("-a/1")
	key.want("flush")
}

func TestWatchErrors(t *testing.T) {
	t.Parallel()
	ends := func(ctx context.Context, cl *client.Client, want error, prefix string, during func(), options ...client.WatchOption) {
		t.Helper()
		var last error
		for _, last = range cl.Watch(ctx, prefix, options...) {
			if last == nil {
				during()
			}
		}
		wantError(t, last, "Watch", prefix, want)
	}
	never := func() { t.Fatal("the watch has started") }
	s, ctx := openSecured(t), t.Context()
	cl := dbtest.Connect(t, s.config("alice"))
	ends(ctx, cl, client.ErrKey, strings.Repeat("k", 251), never)
	ends(ctx, cl, client.ErrKey, "", never, client.ExactKey())
	ends(ctx, cl, client.ErrDenied, "", never)
	ends(ctx, cl, client.ErrCompacted, "a:", never, client.After(1000))
	short, cancel := context.WithCancel(ctx)
	ends(short, cl, context.Canceled, "a:", cancel)
	reload := func(users ...string) func() {
		return func() {
			authtest.Write(t, s.files.AuthFile, users...)
			must(t, s.security.Reload())
		}
	}
	ends(ctx, cl, client.ErrDenied, "a:", reload("alice s3cret read b:", "root s3cret read"))
	ends(ctx, cl, client.ErrAuth, "b:", reload("root s3cret read"))
	cl = dbtest.Connect(t, s.config("root"))
	ends(ctx, cl, client.ErrClosed, "", func() { cl.Close() })

	cache := dbtest.Open(t, weensydb.Config{Cache: true, Memcache: []string{"127.0.0.1:0"}})
	cl = openClient(t, cache.MemcacheAddr())
	ends(ctx, cl, client.ErrNoLog, "", never)
	_, err := cl.Position(ctx)
	wantError(t, err, "Position", "", client.ErrNoLog)
}

// A connection that breaks at any line of a transaction's event causes no gap, no duplicate and
// no partial event.
func TestWatchResumesAfterABrokenConnection(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"WATCHING", "EVENT 2", "PUT b", "second", "PUT c", "EVENT 3"} {
		if got := watchAcrossABreak(t, line, nil); got != unbroken {
			t.Errorf("after a break at %q: got %q, want %q", line, got, unbroken)
		}
	}
}

// TestWatchResumeCatches: the same test finds a client that resumes at the wrong position.
func TestWatchResumeCatches(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		flaw func(*lowlevel.WatchSettings)
		want string
	}{
		{"repeats the last event", func(s *lowlevel.WatchSettings) { s.After-- }, "a=first; a=first; b=second c=third; -a"},
		{"skips the incomplete event", func(s *lowlevel.WatchSettings) { s.After++ }, "a=first; -a"},
		{"starts again from now", func(s *lowlevel.WatchSettings) { s.Resume = false }, "a=first"},
	} {
		if got := watchAcrossABreak(t, "PUT c", c.flaw); got == unbroken || got != c.want {
			t.Errorf("a client that %s: got %q", c.name, got)
		}
	}
}

// unbroken is what watchAcrossABreak must return.
const unbroken = "a=first; b=second c=third; -a"

// watchAcrossABreak returns the events of a watch whose connection breaks at a line. flaw may be nil.
func watchAcrossABreak(t *testing.T, line string, flaw func(*lowlevel.WatchSettings)) string {
	db, resumed := openServer(t), make(chan struct{})
	var starts atomic.Int32
	sever := atFirst(line, func(string) fate { return severed })
	cl := openMeddled(t, db, func(conn int, line string) fate {
		if strings.HasPrefix(line, "WATCHING") && starts.Add(1) == 2 {
			close(resumed)
		}
		return sever(conn, line)
	})
	var last sync.WaitGroup
	defer last.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), longWait)
	defer cancel()
	events := cl.Watch(ctx, "")
	if flaw != nil {
		events = cl.FlawedWatch(ctx, flaw)
	}
	var got []string
	written := false
	for event, err := range events {
		must(t, err)
		switch changes := describeChanges(event); {
		case !written:
			written = true
			must(t, db.Set(ctx, "a", []byte("first")))
			must(t, db.Update(ctx, []string{"b", "c"}, func(tx *client.Tx) error {
				return errors.Join(tx.Set("b", []byte("second")), tx.Set("c", []byte("third")))
			}))
			must(t, db.Delete(ctx, "a"))
			last.Go(func() { // every watch sees this write, wherever it has resumed
				select {
				case <-resumed:
					db.Set(ctx, "end", nil)
				case <-ctx.Done():
				}
			})
		case changes == "end=":
			return strings.Join(got, "; ")
		case changes != "":
			got = append(got, changes)
		}
	}
	t.Fatalf("the watch has ended after %q", got)
	return ""
}

func TestWatchResumesAfterARestart(t *testing.T) {
	t.Parallel()
	server, ctx := dbtest.StartServer(t), t.Context()
	cl := openClient(t, server.Addr)
	w := startWatch(t, cl, "k")
	for i, stop := range []func(){func() { server.Kill() }, func() { must(t, server.Stop()) }} {
		must(t, cl.Set(ctx, "k", fmt.Append(nil, "before", i)))
		stop()
		server.Start(t)
		must(t, openClient(t, server.Addr).Set(ctx, "k", fmt.Append(nil, "after", i)))
		w.want(fmt.Sprint("k=before", i))
		w.want(fmt.Sprint("k=after", i))
		_, err := cl.Position(ctx) // wait for a new connection
		must(t, err)
	}
}

// Watchers with all addresses, and with only a follower's, see each increment once.
func TestWatchContinuesAcrossLeaders(t *testing.T) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 256 << 10
		c.Start(3)
		ctx := t.Context()
		cl := openClient(t, c.MemcacheAddrs())
		must(t, cl.Set(ctx, "n", []byte("100")))
		watches := []*watching{startWatch(t, cl, "n"), startWatch(t, openClient(t, c.Follower().Config.Weensy[0]), "n")}
		n := 100
		for range 2 {
			for step := range 10 {
				if step == 5 {
					transferLeadership(t, c)
				}
				_, err := cl.Increment(ctx, "n", 1)
				must(t, err)
			}
			for range 10 {
				n++
				for _, w := range watches {
					w.want(fmt.Sprint("n=", n))
				}
			}
		}
	})
}
