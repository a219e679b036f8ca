package replica

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func TestRoundIsBounded(t *testing.T) {
	r := &Rounds{wake: func() {}}
	table := newTable(t, r)
	set := func(i int) store.Status {
		var result store.Result
		table.Execute(&store.Request{Op: store.Set, Key: fmt.Append(nil, i), Value: make([]byte, 400<<10)}, 1, &result)
		return result.Status
	}
	if status := set(0); status != store.LogFailed {
		t.Fatalf("a follower's write has status %v", status)
	}
	r.begin(7, 1)
	for i, want := range []store.Status{store.OK, store.OK, store.OK, store.LogBusy} {
		if status := set(i); status != want {
			t.Fatalf("write %d has status %v, want %v", i, status, want)
		}
	}
	woken := false
	r.WhenRoom(0, 0, func() { woken = true })
	if woken || !r.demand().urgent {
		t.Fatal("the writer does not wait for the next round")
	}
	sealed := r.seal()
	if r.wakeRooms(); !woken || set(3) != store.OK {
		t.Fatal("the next round does not admit the writer")
	}
	sealed.header.Version = group.FirstVersion
	if h, _, err := group.ParseEntry(sealed.entry()); err != nil || h != (group.Header{Version: group.FirstVersion, First: 8, Records: 3, NextID: 4}) {
		t.Fatalf("header %+v, %v", h, err)
	}
}

// Nothing here polls, so a result whose arrival is lost hangs.
func TestEveryBarrierWakesTheReplica(t *testing.T) {
	wakeup := make(chan struct{}, 1)
	r := &Rounds{wake: func() {
		select {
		case wakeup <- struct{}{}:
		default:
		}
	}}
	r.begin(0, 1)
	r.wakeAt.Store(1)
	var clients sync.WaitGroup
	for range 3 {
		clients.Go(func() {
			answered := make(chan struct{}, 1)
			for range 5000 {
				r.WhenStable(r.Barrier(0), func() { answered <- struct{}{} })
				<-answered
			}
		})
	}
	done := make(chan struct{})
	go func() { clients.Wait(); close(done) }()
	for {
		select {
		case <-wakeup:
			r.complete(r.seal().number)
		case <-done:
			return
		case <-time.After(testutil.Timeout):
			t.Fatal("a result waits for a round that nobody starts")
		}
	}
}
