package wal

import (
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

// TestPledgesLeaveNoRoom: a record that a segment cannot hold beside what is pledged is refused
// until that is redeemed. It would wait for as long as the pledges last.
func TestPledgesLeaveNoRoom(t *testing.T) {
	const size = 1 << 12
	l := open(t, Options{FS: sim.NewDisk(1), SegmentSize: size})
	defer l.Close()
	testutil.Eventually(t, "a spare", func() bool { wanted, _ := l.wantsSegment(); return !wanted })
	var pledges []Reservation
	for range 3 {
		r, v := l.Pledge(100)
		if v != OK {
			t.Fatalf("a pledge: %v", v)
		}
		pledges = append(pledges, r)
	}
	if _, v := l.Reserve(MaxPayload(size), 0); v != Full {
		t.Errorf("the largest record beside pledges: %v", v)
	}
	if r, v := l.Reserve(MaxPayload(size)-1000, 0); v != OK {
		t.Errorf("a smaller one: %v", v)
	} else {
		l.Release(r)
	}
	for _, r := range pledges {
		l.Redeem(r)
		l.Release(r)
	}
	if _, v := l.Reserve(MaxPayload(size), 0); v != OK {
		t.Errorf("the largest record when there are no pledges any more: %v", v)
	}
}
