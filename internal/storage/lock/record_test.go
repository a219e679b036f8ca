package lock

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// everyEffect has one of each kind.
var everyEffect = []Effect{
	{Kind: Grant, Names: []string{"a", "b"}, TTL: 1000, ID: "id"},
	{Kind: Renewed, Names: []string{"a"}, Number: 1, TTL: MaxTTL},
	{Kind: Released, Names: []string{"b"}, Number: 1},
	{Kind: Grant, Names: []string{"a"}, TTL: 1},
	{Kind: Expired, Names: []string{"a"}, Number: 4},
	{Kind: Sent, Names: []string{"a"}, ID: "id", Body: []byte("hello")},
	{Kind: Taken, Names: []string{"a"}, Number: 6, TTL: 300},
	{Kind: Returned, Names: []string{"a"}, Number: 6},
	{Kind: Removed, Names: []string{"a"}, Number: 6},
	{Kind: Answered, ID: "1a x", Number: 1 << 60},
	{Kind: Forgot, Number: 9},
	{Kind: Pinned, Names: []string{"a"}, Number: 9},
	{Kind: Sent, Names: []string{"b"}, Body: []byte("you")},
	{Kind: Enqueued, Names: []string{"b"}, Number: 12, Body: []byte("later"), Until: 1 << 41, TTL: 5, Place: 13, Deliveries: 2},
	{Kind: Deferred, Names: []string{"b"}, Number: 13, Until: 1 << 41, TTL: MaxTTL},
}

func TestEffects(t *testing.T) {
	for _, e := range everyEffect {
		b := e.AppendTo(nil)
		if len(b) != e.Size() {
			t.Errorf("%+v: %d bytes, but its Size is %d", e, len(b), e.Size())
		}
		got, rest, err := ParseEffect(append(b, "rest"...))
		if err != nil || string(rest) != "rest" || !reflect.DeepEqual(got, e) {
			t.Errorf("%+v became %+v, %q, %v", e, got, rest, err)
		}
		for n := range b {
			if _, _, err := ParseEffect(b[:n]); !errors.Is(err, ErrEffect) {
				t.Errorf("%+v, cut off after %d bytes: %v", e, n, err)
			}
		}
	}
}

func TestBadEffects(t *testing.T) {
	long := strings.Repeat("x", MaxNameLen+1)
	for _, e := range []Effect{
		{Kind: Grant, TTL: 1},
		{Kind: Grant, TTL: 1, Names: slices.Repeat([]string{"a"}, MaxNames+1)},
		{Kind: Grant, TTL: 1, Names: []string{""}},
		{Kind: Grant, TTL: 1, Names: []string{"a b"}},
		{Kind: Grant, TTL: 1, Names: []string{long}},
		{Kind: Grant, TTL: 1, Names: []string{"a"}, ID: "a b"},
		{Kind: Grant, TTL: 1, Names: []string{"a"}, ID: long},
		{Kind: Grant, Names: []string{"a"}},
		{Kind: Grant, TTL: MaxTTL + 1, Names: []string{"a"}},
		{Kind: Released, Names: []string{"a", "b"}},
		{Kind: Deferred, Names: []string{"a"}, Until: 1},
		{Kind: Deferred, Names: []string{"a"}, Until: -1, TTL: 1},
		{Kind: Enqueued, Names: []string{"a"}, Until: 1, TTL: MaxTTL + 1},
		{Kind: Enqueued, Names: []string{"a"}, Deliveries: maxFailures + 1},
		{Kind: Answered},
		{Kind: Answered, ID: strings.Repeat("x", maxKey+1)},
	} {
		if got, _, err := ParseEffect(e.AppendTo(nil)); !errors.Is(err, ErrEffect) {
			t.Errorf("%+v became %+v, %v", e, got, err)
		}
	}
	for _, kind := range []byte{0, byte(Grant) - 1, byte(Deferred) + 1, 255} {
		if _, _, err := ParseEffect([]byte{kind, 1, 1, 'a', 1, 1, 1}); !errors.Is(err, ErrEffect) {
			t.Errorf("kind %d: %v", kind, err)
		}
	}
}

// TestTwice replays each effect twice. The second time it does nothing.
func TestTwice(t *testing.T) {
	once, twice := New(Options{}), New(Options{})
	for i, e := range everyEffect {
		once.Replay(&e, uint64(i+1))
		twice.Replay(&e, uint64(i+1))
		twice.Replay(&e, uint64(i+1))
		if got, want := fmt.Sprint(history(twice)), fmt.Sprint(history(once)); got != want || once.Memory() != twice.Memory() {
			t.Fatalf("%+v twice leaves\n%s\nnot\n%s", e, got, want)
		}
	}
}

// FuzzReplay replays damaged logs. Whatever is in them, the Table is sound then.
func FuzzReplay(f *testing.F) {
	var log []byte
	for _, e := range everyEffect {
		log = e.AppendTo(log)
		f.Add(e.AppendTo(nil))
	}
	f.Add(log)
	f.Add(append(log, log...))
	again := everyEffect[0].AppendTo(nil)
	f.Add(append(everyEffect[2].AppendTo(again), again...))
	f.Fuzz(func(t *testing.T, log []byte) {
		table := New(Options{})
		position := uint64(0)
		for len(log) > 0 {
			e, rest, err := ParseEffect(log)
			if err != nil {
				break
			}
			if again, _, err := ParseEffect(e.AppendTo(nil)); err != nil || !reflect.DeepEqual(again, e) {
				t.Fatalf("%+v became %+v, %v", e, again, err)
			}
			position++
			e.Place, e.Deliveries = 0, 0 // Only snapshots have them.
			if e.Kind == Enqueued {
				e.Number = 0 // It must be an unused position.
			}
			table.Replay(&e, position)
			log = rest
		}
		checkCopy(t, table)
		table.Restart(0)
		drain(t, table, position)
	})
}

// checkCopy checks that the State of a Table gives the same again.
func checkCopy(t *testing.T, table *Table) {
	copied := replayAll(Options{}, history(table))
	if got, want := fmt.Sprint(history(copied)), fmt.Sprint(history(table)); got != want {
		t.Fatalf("a snapshot gives\n%s\nnot\n%s", got, want)
	}
	if copied.Memory() != table.Memory() {
		t.Fatalf("%d bytes, and %d in a copy", table.Memory(), copied.Memory())
	}
}

// drain lets all leases end and receives all messages. Nothing is left then.
func drain(t *testing.T, table *Table, position uint64) {
	for name := range table.boxes.all {
		table.Wait(&Request{Op: Receive, Names: []string{name}, Wait: MaxTTL}, nil, 0)
	}
	table.SetClock(0, 0)
	table.SetClock(2*MaxTTL, 0) // All delays have ended.
	steps := 10*position + 1000
	for now := int64(0); table.Due() < math.MaxInt64; now = max(now, table.Due()) {
		for {
			if steps--; steps == 0 {
				t.Fatalf("there is no end to it: %v", history(table))
			}
			d, ok := table.Next(now)
			if !ok {
				break
			}
			position++
			table.Apply(&d, position, now)
			if d.Waiter == nil {
				continue
			}
			r := &d.Waiter.request
			if b := table.boxes.all[r.Names[0]]; b != nil && b.messages.count > 0 {
				table.Wait(r, nil, now)
			}
		}
	}
	if len(table.locks.all)+len(table.boxes.all)+len(table.answers.known.all)+len(table.dues)+len(table.patience) > 0 || table.Memory() != 0 {
		t.Fatalf("%d bytes are left, and %v", table.Memory(), history(table))
	}
}
