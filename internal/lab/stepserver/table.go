package stepserver

import (
	"fmt"
	"iter"
	"sync/atomic"
	"time"
	"unicode/utf8"
)

// A table is a hash table with chaining. It takes no locks: each step decides which
// mutexes to use.
type table struct {
	mutex   mutex
	buckets [1024]bucket
	lastID  atomic.Uint64
	used    atomic.Int64 // bytes, see reserve
}

// A bucket is a linked list of items, newest first.
type bucket struct {
	index int
	mutex mutex
	head  *item
}

// An item is a key with its value. The data race of step 2 can lose items, but it cannot
// crash the server: value is replaced atomically, so its slice header is never torn, and
// next always points to an older item, so the list has no cycle.
type item struct {
	key   string
	id    uint64
	value atomic.Pointer[[]byte]
	next  *item
}

func newTable() *table {
	t := &table{mutex: newMutex("the table")}
	for i := range t.buckets {
		t.buckets[i] = bucket{index: i, mutex: newMutex(fmt.Sprint("bucket ", i))}
	}
	return t
}

// bucket hashes a key by its first character, so that collisions are easy to arrange.
func (t *table) bucket(key []byte) *bucket {
	first, _ := utf8.DecodeRune(key)
	return &t.buckets[int(first)%len(t.buckets)]
}

// items iterates over the bucket.
func (b *bucket) items() iter.Seq[*item] {
	return func(yield func(*item) bool) {
		for it := b.head; it != nil && yield(it); it = it.next {
		}
	}
}

// find returns the item with the key, or nil.
func (b *bucket) find(key []byte) *item {
	for it := range b.items() {
		if it.key == string(key) {
			return it
		}
	}
	return nil
}

// insert adds an item. Of two concurrent calls, both can read the same head, and the
// second assignment then drops the first item.
func (b *bucket) insert(it *item) {
	it.next = b.head
	preempt() // other threads may run here
	b.head = it
}

// erase removes an item.
func (b *bucket) erase(it *item) {
	if b.head == it {
		b.head = it.next
		return
	}
	for previous := range b.items() {
		if previous.next == it {
			previous.next = it.next
			return
		}
	}
}

// preempt stands for the scheduler, which may suspend a goroutine at any point. Correct
// code is only delayed by it. Incorrect code fails within a few requests instead of
// once in millions, even on one CPU.
func preempt() { time.Sleep(time.Millisecond) }
