package shard

import (
	"strconv"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// commitShared commits a part of a transaction that also has the vote 9 of shard 2.
func (l *lone) commitShared(key string) promise {
	p, _ := l.prepare(store.Request{Op: store.Set, Key: []byte(key)})
	d := decision{votes: []vote{{1, p.position}, {2, 9}}}
	l.ask(message{kind: commitKind, promise: p, data: d.toRemember(commitKind)})
	return p
}

func TestOnlyReleasedOutcomesAreForgotten(t *testing.T) {
	l := newLone(t)
	released, needed := l.commitShared("a"), l.commitShared("b")
	inspected := l.ask(message{kind: inspectKind})
	later := l.commitShared("c")
	var except backend.Codec
	backend.List(&except, &[]string{needed.name}, 1, except.String)
	forget := message{kind: inspectKind, forget: true, numbers: inspected.numbers, data: except.Data[:2]}
	if status := l.ask(forget).status; status != store.Denied {
		t.Errorf("a truncated list gets %v", status)
	}
	forget.data = except.Data
	l.ask(forget)
	for p, want := range map[promise]bool{released: false, needed: true, later: true} {
		if kept := l.table.Shard().Annotation(outcomePrefix+p.name) != nil; kept != want {
			t.Errorf("the outcome of %q is kept: %t", p.name, kept)
		}
	}
}

func TestRepeatedPrepareIsNeitherCommittedNorInDoubt(t *testing.T) {
	l := newLone(t)
	l.commitShared("k")
	l.prepare(store.Request{Op: store.Set, Key: []byte("k")})
	var f Findings
	f.Add(1, l.Handle(Inquiry()))
	if len(f.unfinished()) != 1 {
		t.Error("the commit is dropped although shard 2 has not answered")
	}
	f.Add(2, newLone(t).Handle(Inquiry()))
	if len(f.unfinished()) != 0 || len(f.Doubts()) != 0 {
		t.Errorf("unfinished: %v; in doubt: %v", f.unfinished(), f.Doubts())
	}
}

func TestKeysInDoubt(t *testing.T) {
	l := newLone(t)
	l.prepare(store.Request{Op: store.Get, Key: []byte("read")})
	l.prepare(store.Request{Op: store.Set, Key: []byte("\x1b[2J")})
	var f Findings
	f.Add(1, l.Handle(Inquiry()))
	long := Doubt{Keys: [][]byte{[]byte("a"), make([]byte, 100)}}
	long.Trim(100)
	var lists []string
	for _, d := range append(f.Doubts(), long) {
		lists = append(lists, d.KeyList())
	}
	want := `"\x1b[2J"; a (too many keys to list all)`
	if got := strings.Join(lists, "; "); got != want {
		t.Error(got)
	}
}

func TestLateAbortLeavesNoOutcome(t *testing.T) {
	l := newLone(t)
	p, _ := l.prepare(store.Request{Op: store.Set, Key: []byte("k")})
	l.ask(message{kind: commitKind, promise: p})
	l.ask(message{kind: abortKind, promise: p, data: abortedOutcome})
	if l.ask(message{kind: inspectKind}).remembers {
		t.Error("a committed promise is remembered as aborted")
	}
}

func TestCommitPrevailsOverAbortOfRepeatedPrepare(t *testing.T) {
	committed, repeated := newLone(t), newLone(t)
	committed.commitShared("k")
	p, _ := repeated.prepare(store.Request{Op: store.Set, Key: []byte("k")})
	repeated.ask(message{kind: abortKind, promise: p, data: abortedOutcome})
	var f Findings
	f.Add(3, repeated.Handle(Inquiry()))
	f.Add(1, committed.Handle(Inquiry()))
	f.Add(4, repeated.Handle(Inquiry()))
	if len(f.unfinished()) != 1 {
		t.Error("the commit is dropped")
	}
}

func TestMissedAbortsAreBounded(t *testing.T) {
	c := newLone(t).coordinator
	c.catalog = c.local.catalog
	for i := range 2 * maxMissedAborts {
		c.noteMissedAbort(decision{name: strconv.Itoa(i), silent: []int{1}})
	}
	c.noteMissedAbort(decision{name: "voted", votes: []vote{{1, 9}}})
	for i := range 2 * maxMissedAborts {
		c.noteAbortForAll(strconv.Itoa(i))
	}
	if kept := c.missedAborts[1]; len(kept) != maxMissedAborts || !kept["voted"] {
		t.Errorf("%d aborts are kept, and that with a vote: %t", len(kept), kept["voted"])
	}
}
