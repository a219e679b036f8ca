package replica

import (
	"fmt"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/storage/store"
)

func TestRoundsInFlightAreBounded(t *testing.T) {
	for size, want := range map[int]int{1: maxFlights, maxFlightBytes / 4: 4} {
		n := newNetwork(t, 3)
		x := n.leader(nil)
		n.pace = 5 * time.Millisecond
		n.drop = func(m *pb.Message) bool { return m.GetType() == pb.MsgApp }
		for i := range 4 * want {
			x.table.Execute(&store.Request{Op: store.Set, Key: fmt.Append(nil, i), Value: make([]byte, size)}, 1, new(store.Result))
			x.rounds.Barrier(0)
			n.step()
		}
		if got := len(x.lead.flights.rounds); got != want {
			t.Errorf("%d rounds of %d bytes are in flight, want %d", got, size, want)
		}
		n.heal()
		n.until("all rounds complete", x.idle)
		if f := x.lead.flights; f.bytes != 0 || f.arrivals != 0 {
			t.Errorf("%d bytes and %d arrivals remain in flight", f.bytes, f.arrivals)
		}
	}
}

func TestReadsInFlightCauseNoAppends(t *testing.T) {
	n := newNetwork(t, 3)
	x := n.leader(nil)
	n.pace = time.Millisecond
	appends := 0
	n.drop = func(m *pb.Message) bool {
		if m.GetType() == pb.MsgApp {
			appends++
		}
		return m.GetType() == pb.MsgAppResp
	}
	x.execute(store.Set, "k")
	for range 40 {
		x.execute(store.Get, "k")
		n.step()
	}
	if appends > 6 {
		t.Errorf("one entry and 40 rounds of reads caused %d appends", appends)
	}
}
