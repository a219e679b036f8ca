package client

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/wire"
)

// TestFallback checks that an old server costs one refusal, and that the Client notices its upgrade.
func TestFallback(t *testing.T) {
	replies := map[string]string{
		"take": "MESSAGE box 0 #8 9\r\n\r\n", "reserve": "MESSAGE box 0 #8 9 2 0 1\r\n\r\n",
		"locks": "LOCK a 1 5 0\r\nEND\r\n", "holders": "HOLDER a 1 5 0 7 me\r\nEND\r\n",
	}
	for refusal, want := range map[string]error{wire.ErrUnknown: errors.ErrUnsupported, wire.ErrOldFormat: ErrOldFormat} {
		var upgraded atomic.Bool
		var refusals atomic.Int32
		cl := openTalk(t, greeted(eachLine(func(line string) string {
			word := strings.Fields(line)[0]
			if upgraded.Load() || word == "take" || word == "locks" {
				return replies[word]
			}
			refusals.Add(1)
			return refusal + "\r\n"
		})))
		ctx, box := t.Context(), cl.Mailbox("box")
		take := func(deliveries int) {
			t.Helper()
			m, err := box.Take(ctx)
			if must(t, err); m.Deliveries != deliveries {
				t.Errorf("%s: %d deliveries, want %d", refusal, m.Deliveries, deliveries)
			}
		}
		list := func(holder string) {
			t.Helper()
			if held, err := cl.Locks(ctx, ""); err != nil || len(held) != 1 || held[0].Holder != holder {
				t.Errorf("%s: got %+v, %v, want the holder %q", refusal, held, err, holder)
			}
		}
		expire := func() {
			cl.fallback.until.Store(new(time.Now()))
			cl.noReserve.until.Store(new(time.Now()))
		}

		take(0)
		take(0)
		list("")
		expire()
		list("")
		take(0)
		if refusals.Load() != 4 {
			t.Errorf("%s: %d refusals, want one for each period and each missed release", refusal, refusals.Load())
		}
		limited := cl.Mailbox("box")
		limited.MaxAttempts = 1
		if _, err := limited.Take(ctx); !errors.Is(err, want) {
			t.Errorf("%s: MaxAttempts causes %v", refusal, err)
		}

		upgraded.Store(true)
		expire()
		take(2)
		list("me")
	}
}

func TestPeekRefusesRepetition(t *testing.T) {
	cl := openTalk(t, greeted(eachLine(func(string) string { return "PEEKED box 0 #8 ready 0 0\r\n\r\n" })))
	var errs []error
	for _, err := range cl.Mailbox("box").Peek(t.Context()) {
		if errs = append(errs, err); len(errs) > 2 {
			break
		}
	}
	if len(errs) != 2 || errs[0] != nil || !errors.Is(errs[1], wire.ErrReply) {
		t.Errorf("got %v", errs)
	}
}

func TestMailboxesFallsBackToBacklog(t *testing.T) {
	for reply, want := range map[string]int{wire.ErrUnknown: 0, "BACKLOG box 3 0 0 0 0 0 0 2\r\nEND": 2} {
		replies := map[string]string{"backlog_retries": reply, "backlog": "BACKLOG box 3 0 0 0 0 0 0\r\nEND"}
		cl := openTalk(t, greeted(eachLine(func(line string) string { return replies[strings.Fields(line)[0]] + "\r\n" })))
		boxes, err := cl.Mailboxes(t.Context(), "")
		if err != nil || len(boxes) != 1 || boxes[0] != (MailboxInfo{Name: "box", Messages: 3, Retrying: want}) {
			t.Errorf("after %q: got %+v, %v", reply, boxes, err)
		}
	}
}
