package client_test

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"
	"time"

	"weensydb/client"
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
	ctx, cancel := context.WithTimeout(t.Context(), 2*longWait)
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

// want checks the next event: "KEY=VALUE", "-KEY" or "flush" for each change, with spaces between.
func (w *watching) want(changes string) client.Event {
	w.t.Helper()
	event, err := w.next()
	var got []string
	for _, c := range event.Changes {
		got = append(got, map[client.ChangeKind]string{
			client.Stored: fmt.Sprintf("%s=%s", c.Item.Key, c.Item.Value), client.Deleted: "-" + c.Item.Key, client.Flushed: "flush",
		}[c.Kind])
	}
	if got := strings.Join(got, " "); err != nil || got != changes {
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
