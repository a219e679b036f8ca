package lock

import (
	"fmt"
	"testing"
)

// BenchmarkLock takes a lock and gives it back. What is allocated is what is kept
// of the lock meanwhile.
func BenchmarkLock(b *testing.B) {
	t := New(Options{})
	names := []string{"name"}
	b.ReportAllocs()
	for i := uint64(1); b.Loop(); i += 2 {
		t.run(&Request{Op: Lock, Names: names, TTL: 1000}, i)
		t.run(&Request{Op: Unlock, Names: names, Number: i}, i+1)
	}
}

// BenchmarkQueue is a lock for which a thousand wait: each gives it back, the next
// gets it, and the former asks again.
func BenchmarkQueue(b *testing.B) {
	t := New(Options{})
	r := &Request{Op: Lock, Names: []string{"name"}, TTL: 1000, Wait: 1000}
	position := uint64(1)
	t.run(r, position)
	for range 1000 {
		t.Wait(r, nil, 0)
	}
	b.ReportAllocs()
	for b.Loop() {
		t.run(&Request{Op: Unlock, Names: r.Names, Number: position}, position+1)
		position += 2
		d, _ := t.Next(0)
		t.Apply(&d, position, 0)
		t.Wait(r, nil, 0)
	}
}

// BenchmarkMessage sends a message and receives it.
func BenchmarkMessage(b *testing.B) {
	t := New(Options{MaxMessages: 10, MaxBytes: 1000})
	names, body := []string{"name"}, make([]byte, 100)
	b.ReportAllocs()
	for i := uint64(1); b.Loop(); i += 2 {
		t.run(&Request{Op: Send, Names: names, Body: body}, i)
		t.run(&Request{Op: Receive, Names: names}, i+1)
	}
}

// BenchmarkState describes 100,000 locks, for a snapshot and for people.
func BenchmarkState(b *testing.B) {
	t := New(Options{})
	for i := range uint64(100_000) {
		t.run(&Request{Op: Lock, Names: []string{fmt.Sprint("lock", i)}, TTL: 1000}, i+1)
	}
	b.Run("snapshot", func(b *testing.B) {
		for b.Loop() {
			t.State()
		}
	})
	b.Run("held", func(b *testing.B) {
		for b.Loop() {
			t.HeldIn(Range{}, 0)
		}
	})
	b.Run("held, one", func(b *testing.B) {
		for b.Loop() {
			t.HeldIn(Range{Prefix: "lock99999"}, 0)
		}
	})
}
