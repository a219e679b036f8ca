package server

import (
	"context"
	"iter"
	"testing"
	"testing/synctest"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/watch"
)

// A skippedTouchLog has a large event at position 2, which has no changes when it is loaded.
type skippedTouchLog struct{ backend.Backend }

func (l skippedTouchLog) Watch(ctx context.Context, r watch.Request) iter.Seq2[watch.Event, error] {
	stub := watch.Stub{StubID: watch.StubID{Position: 2}, Size: 1, Source: l, Cache: watch.NewCache(admission.NewBudget(1 << 20))}
	events := []watch.Event{{Position: 1}, stub.Event(), {Position: 3, Changes: []watch.Change{{Kind: watch.Flush}}}}
	if r.Single {
		events = []watch.Event{{Position: 2}}
	}
	return func(yield func(watch.Event, error) bool) {
		for _, e := range events {
			if !yield(e, nil) {
				return
			}
		}
		<-ctx.Done()
		yield(watch.Event{}, ctx.Err())
	}
}

func TestStubWithoutChangesIsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSession(newSlowLog())
		defer s.Close()
		s.env.Backend = skippedTouchLog{s.env.Backend}
		s.Received(copy(s.Room(), "watch all\r\n"))
		var got []byte
		for range 10 {
			s.Step()
			got = append(got, s.Output()...)
			s.Sent(len(s.Output()))
			synctest.Wait()
		}
		if want := "WATCHING 1\r\nPROGRESS 2\r\nEVENT 3 1\r\nFLUSH\r\n"; string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
