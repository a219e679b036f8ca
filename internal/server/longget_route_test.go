package server

import (
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/wire"
)

// startRoutedLongGet returns a session that has sent the first window of a long get. A delete follows in its input.
func startRoutedLongGet(t *testing.T) (*fakeRouter, *Session) {
	r := newFakeRouter()
	s := newSession(wire.Memcache, &env{Config: r.config(), router: r}, func() {})
	t.Cleanup(s.Close)
	s.idle.impatient = true // so that an error keeps the connection
	key := " " + strings.Repeat("k", wire.MaxKeyLen)
	wantSent(t, s, "get"+strings.Repeat(key, wire.MaxGetLine/len(key)+1), "", "before the end of the line")
	wantSent(t, s, "\r\ndelete k\r\n", "", "before the first answer")
	s.EOF() // so that it does not gather further requests
	return r, s
}

func TestLaterRequestsDoNotOvertakeARoutedLongGet(t *testing.T) {
	r, s := startRoutedLongGet(t)
	for out := ""; out != "END\r\n"; out = drive(s, "") {
		w := r.take(t, r.windows[0].Count)
		if w.Effects {
			t.Fatal("the delete was sent before the get had ended")
		}
		r.answer(w, w.Count)
	}
	r.answer(r.take(t, 1), 1)
	wantSent(t, s, "", "NOT_FOUND\r\n", "the delete")
}

func TestErrorEndsARoutedLongGet(t *testing.T) {
	r, s := startRoutedLongGet(t)
	r.take(t, r.windows[0].Count).fail(backend.Unavailable)
	wantSent(t, s, "", wire.ErrShard+"\r\n", "the get")
	r.answer(r.take(t, 1), 1)
	wantSent(t, s, "", "NOT_FOUND\r\n", "the delete")
}
