package node

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"

	"weensydb/internal/protocols/mutex"
	"weensydb/machine"
)

// A counted machine counts the messages that it gets.
type counted struct {
	machine.Machine
	messages *atomic.Int64
}

func (c counted) Step(e machine.Event) machine.Effects {
	if e.Msg != nil {
		c.messages.Add(1)
	}
	return c.Machine.Step(e)
}

// TestRicartAgrawala: an entry costs 2(N-1) messages over real sockets, whether others want to
// enter or not, and one node at a time is inside.
func TestRicartAgrawala(t *testing.T) {
	const count, entries = 5, 20
	for _, network := range networks {
		t.Run(network, func(t *testing.T) {
			places := addresses(t, network, count)
			var ids []machine.NodeID
			for i := range count {
				ids = append(ids, machine.NodeID(fmt.Sprint(i+1)))
			}
			var messages, inside atomic.Int64
			nodes, granted := make([]*Node, count), make([]chan any, count)
			for i, id := range ids {
				granted[i] = make(chan any, 1)
				c := Config{ID: id, Nodes: places, Notify: func(n any) { granted[i] <- n }, Logger: slog.New(slog.DiscardHandler)}
				n, err := Start(c, counted{mutex.NewClassic(id, ids), &messages})
				must(t, err)
				defer n.Close()
				nodes[i] = n
			}
			enter := func(i int, caller uint64) {
				if err := nodes[i].Do(mutex.Acquire{Lock: "a", Caller: caller}); err != nil {
					t.Error(err)
					return
				}
				if g, ok := (<-granted[i]).(mutex.Granted); !ok || inside.Add(1) != 1 {
					t.Errorf("%+v, or two are inside", g)
				}
				inside.Add(-1)
				if err := nodes[i].Do(mutex.Release{Lock: "a", Caller: caller}); err != nil {
					t.Error(err)
				}
			}
			enter(0, 1)
			if n := messages.Load(); n != 2*(count-1) {
				t.Errorf("an entry has cost %d messages", n)
			}
			done := make(chan struct{})
			for i := range nodes {
				go func() {
					for caller := range uint64(entries) {
						enter(i, caller+2)
					}
					done <- struct{}{}
				}()
			}
			for range nodes {
				<-done
			}
			if n := messages.Load(); n != 2*(count-1)*(count*entries+1) {
				t.Errorf("%d entries have cost %d messages", count*entries+1, n)
			}
		})
	}
}
