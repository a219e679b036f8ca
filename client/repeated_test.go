package client_test

import (
	"errors"
	"strings"
	"testing"

	"weensydb/client"
	"weensydb/internal/testutil"
)

// wantDoubt wants that what has happened is not said not to have.
func wantDoubt(t *testing.T, err error) {
	t.Helper()
	if err != nil && !errors.Is(err, client.ErrUnknownOutcome) {
		t.Errorf("it has happened, but: %v", err)
	}
}

// TestRepetitionRefused: that the second copy of a request is refused says nothing of the first.
func TestRepetitionRefused(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	t.Run("Prepare", func(t *testing.T) {
		db := openServer(t)
		cl := openMeddled(t, db, atFirst("PREPARED", func(string) fate {
			tell(t, db, "cache_memlimit 8\r\n") // no buffer for the second
			return severed
		}))
		keys := strings.Fields("a b c d e f")
		err := cl.Prepare(t.Context(), "t1", keys, put(strings.Repeat("x", 1e6), keys...))
		if all, err := db.Prepared(t.Context()); len(all) != 1 {
			t.Fatal(all, err)
		}
		wantDoubt(t, err)
	})
	t.Run("Send", func(t *testing.T) {
		db, late := openServer(t), make(chan string, 1)
		cl := openMeddled(t, db, atFirst("send", func(line string) fate { late <- line; return severed }))
		box, body := db.Mailbox("box"), make([]byte, 1e6)
		for box.Send(t.Context(), body) == nil { // until it is full
		}
		sent := cl.Mailbox("box").Send(t.Context(), body)
		_, err := box.Receive(t.Context())
		must(t, err)
		if reply := tell(t, db, <-late+string(body)+"\r\n"); !strings.HasPrefix(reply, "SENT") {
			t.Fatal(reply)
		}
		wantDoubt(t, sent)
	})
	t.Run("TryLock", func(t *testing.T) {
		db, late := openServer(t), make(chan string, 1)
		cl := openMeddled(t, db, atFirst("lock", func(line string) fate { late <- line; return severed }))
		g := lock(t, db.Mutex("a"))
		_, err := cl.Mutex("a").TryLock(t.Context())
		must(t, g.Unlock(t.Context()))
		if strings.HasPrefix(tell(t, db, <-late), "LOCKED") {
			wantDoubt(t, err)
		}
	})
	t.Run("TryTake", func(t *testing.T) {
		db := openServer(t)
		cl := openMeddled(t, db, atFirst("MESSAGE", func(string) fate { return severed }))
		must(t, db.Mailbox("box").Send(t.Context(), nil))
		_, err := cl.Mailbox("box").TryTake(t.Context())
		wantDoubt(t, err)
	})
}
