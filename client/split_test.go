package client

import "testing"

func TestSplitAppliesOnlyToAMixedLoad(t *testing.T) {
	s := newSplit()
	read, write := &call{callMode: callMode{harmless: true}}, new(call)
	s.join()
	if s.tryEnqueue(write) || s.tryEnqueue(read) {
		t.Fatal("a single connection must get all calls in their order")
	}
	s.join()
	if s.tryEnqueue(write) {
		t.Fatal("writes alone must use all connections")
	}
	for range mixedCalls {
		if !s.tryEnqueue(read) || len(s.reads.calls) != 1 {
			t.Fatal("a read may get behind a write")
		}
		<-s.reads.calls
	}
	if s.tryEnqueue(read) || s.tryEnqueue(&call{commands: 1}) {
		t.Fatal("reads alone, and transactions, must use all connections")
	}
	if !s.tryEnqueue(write) || len(s.writes.calls) != 1 {
		t.Fatal("a write may get ahead of a read")
	}
	conditional := &call{callMode: callMode{harmless: true, commits: true}}
	if !s.tryEnqueue(conditional) || len(s.writes.calls) != 2 {
		t.Fatal("a store of Fetch may get ahead of a read")
	}
}

func TestLastConnectionOfASideReturnsItsCalls(t *testing.T) {
	s := newSplit()
	s.join()
	writes := s.join()
	s.tryEnqueue(&call{callMode: callMode{harmless: true}})
	c := queuedCall("a write")
	if !s.tryEnqueue(c) {
		t.Fatal("the load is not mixed")
	}
	writes.leave()
	if len(c.done) != 1 || !c.unsent {
		t.Error("the caller cannot try another connection")
	}
	if s.join() != writes {
		t.Error("the next connection does not replace it")
	}
}

func TestRefusalReachesBothSides(t *testing.T) {
	q := callQueue{split: newSplit()}
	read, write := queuedCall("a read"), queuedCall("a write")
	q.split.reads.calls <- read
	q.split.writes.calls <- write
	q.refuseQueued()
	if len(read.done) != 1 || len(write.done) != 1 {
		t.Error("a call keeps waiting for a server that is down")
	}
}
