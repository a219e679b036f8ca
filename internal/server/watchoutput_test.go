package server

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/watch"
	"weensydb/internal/testutil"
)

// A scriptedLog has one event for each list of changes, from position 1. Large events are stubs.
type scriptedLog struct {
	backend.Backend
	cache  *watch.Cache
	events [][]watch.Change
}

func (l scriptedLog) Watch(ctx context.Context, r watch.Request) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) {
		if r.Single {
			yield(watch.Event{Position: r.After + 1, Changes: l.events[r.After]}, nil)
			return
		}
		yield(watch.Event{}, nil)
		for i, changes := range l.events {
			event := watch.Event{Position: uint64(i + 1), Changes: changes}
			if size := event.Size(); size > watch.SmallEvent {
				stub := watch.Stub{StubID: watch.StubID{Position: event.Position}, Size: size, Source: l, Cache: l.cache}
				event = stub.Event()
			}
			if !yield(event, nil) {
				return
			}
		}
		<-ctx.Done()
	}
}

// withScriptedWatch runs a test on a session that has asked for the events. text is what its client should receive.
func withScriptedWatch(t *testing.T, events [][]watch.Change, test func(t *testing.T, s *Session, text string)) {
	var text strings.Builder
	text.WriteString("WATCHING 0\r\n")
	for i, changes := range events {
		fmt.Fprintf(&text, "EVENT %d %d\r\n", i+1, len(changes))
		for _, c := range changes {
			fmt.Fprintf(&text, "PUT k 0 0 %d 0\r\n%s\r\n", len(c.Value), c.Value)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		s := newTestSession(newSlowLog())
		s.env.Backend = scriptedLog{s.env.Backend, watch.NewCache(s.env.Buffers), events}
		s.Received(copy(s.Room(), "watch all\r\n"))
		defer func() {
			s.Close()
			time.Sleep(time.Minute) // the cache expires
			if used := s.env.Buffers.Used(); used != 0 {
				t.Errorf("%d bytes are still charged", used)
			}
		}()
		test(t, s, text.String())
	})
}

func putsOf(sizes ...int) (changes []watch.Change) {
	for i, size := range sizes {
		value := bytes.Repeat([]byte{'a' + byte(i)}, size)
		changes = append(changes, watch.Change{Kind: watch.Put, Key: []byte("k"), Value: value})
	}
	return changes
}

// receiveWatch drives s until it has nothing to send. The client takes at most piece bytes at a time.
func receiveWatch(s *Session, piece int) (writes []string) {
	for idle := 0; idle < 3; idle++ {
		want := s.Step()
		synctest.Wait()
		out := s.Output()
		if want == WantTurn && len(out) < highWater {
			idle = 0
		} else if len(out) > 0 {
			out = out[:min(len(out), piece)]
			writes, idle = append(writes, string(out)), 0
			s.Sent(len(out))
		}
	}
	return writes
}

func TestWatchMixesCopiedAndStreamedValues(t *testing.T) {
	events := [][]watch.Change{
		putsOf(1), putsOf(minStream), putsOf(minStream - 1), putsOf(0),
		putsOf(100_000, 100_000), putsOf(1, 100_000, 0), putsOf(2),
	}
	for _, piece := range []int{1001, 1 << 20} {
		withScriptedWatch(t, events, func(t *testing.T, s *Session, want string) {
			if got := strings.Join(receiveWatch(s, piece), ""); got != want {
				t.Errorf("with pieces of %d bytes, got %d bytes that differ from the %d expected", piece, len(got), len(want))
			}
		})
	}
}

func TestSmallEventsShareAWrite(t *testing.T) {
	var events [][]watch.Change
	for range 100 { // several times feedBytes
		events = append(events, putsOf(100))
	}
	withScriptedWatch(t, events, func(t *testing.T, s *Session, want string) {
		if writes := receiveWatch(s, 1<<20); len(writes) > 2 || strings.Join(writes, "") != want {
			t.Errorf("got %d writes: %.200q", len(writes), writes)
		}
	})
}

// A source that refills the feed while the session empties it ends up waiting with less than feedBytes queued.
func TestFeedKnowsThatItsSourceWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := scriptedLog{events: slices.Repeat([][]watch.Change{putsOf(100)}, 200)}
		f := startFeed(func() {}, func(ctx context.Context) iter.Seq2[watch.Event, error] {
			return log.Watch(ctx, watch.Request{})
		})
		defer f.cancel()
		for batch := range 3 {
			synctest.Wait()
			events, _ := f.take(0, nil)
			if !f.limited {
				t.Errorf("batch %d of %d events does not count as limited", batch, len(events))
			}
			for i := range events {
				f.done(&events[i])
				synctest.Wait()
			}
		}
	})
}

func TestStreamedEventIsChargedUntilItIsSent(t *testing.T) {
	const size = 100_000
	withScriptedWatch(t, [][]watch.Change{putsOf(size)}, func(t *testing.T, s *Session, want string) {
		for range 10 { // the client reads nothing
			s.Step()
			synctest.Wait()
		}
		if !s.out.streaming() || s.activity.shared() < size {
			t.Fatalf("streaming is %v, and the watcher's share is %d", s.out.streaming(), s.activity.shared())
		}
		before := s.env.Buffers.Used()
		s.interrupt()
		if used := s.env.Buffers.Used(); used > before {
			t.Errorf("the shared event was charged again: %d bytes after %d", used, before)
		}
		time.Sleep(time.Minute) // the cache would drop an event that nobody holds
		if used := s.env.Buffers.Used(); used < size {
			t.Errorf("after the end of the watch, only %d bytes are charged", used)
		}
		got := strings.Join(receiveWatch(s, size), "")
		time.Sleep(time.Minute)
		if used := s.env.Buffers.Used(); got != want || used >= size {
			t.Errorf("got %d bytes of %d, and %d are charged", len(got), len(want), used)
		}
	})
}

func TestWatchOutputCatchesMutants(t *testing.T) {
	const charged = "TestStreamedEventIsChargedUntilItIsSent"
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a streamed event is released early", Test: charged, File: "watch.go",
		Old: "&& !out.streaming()", New: "&& (active || !out.streaming())",
	}, {
		Name: "a stream outlives its charge", Test: charged, File: "watch.go",
		Old: "if s.out.streaming() {", New: "if !active && s.out.streaming() {",
	}})
}
