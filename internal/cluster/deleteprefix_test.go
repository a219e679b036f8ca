package cluster_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

// prefixKeys fill several pages of a listing on each shard.
const prefixKeys = 2000

var fillPrefix = func() string {
	var script strings.Builder
	for i := range prefixKeys {
		fmt.Fprintf(&script, "ms p%d 0 q\n\n", i)
	}
	return script.String()
}()

// An interruptedRouter calls a function before each window that it sends, and before each single request.
type interruptedRouter struct {
	backend.Router
	beforeWindow, beforeRequest func()
}

func (r interruptedRouter) Send(w *backend.Window, t *backend.Ticket) {
	r.beforeWindow()
	r.Router.Send(w, t)
}

func (r interruptedRouter) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	r.beforeRequest()
	return r.Router.Execute(req, res, t)
}

// deleteDuring deletes a prefix through m. It calls event after the first page has been listed, and
// ends the prepared transaction "t" if it has to wait for a key.
func deleteDuring(t *testing.T, m *clustertest.Member, event func()) {
	t.Helper()
	wantReplies(t, m, nil, fillPrefix+"mn\n", "MN\n")
	host := m.Direct()
	if term, ok := host.Backend.(*backend.Term); ok {
		host.Backend = term.Router
	}
	host.Backend = interruptedRouter{host.Backend.(backend.Router), sync.OnceFunc(event), func() { wantReplies(t, m, nil, "abort t\n", "OK\n") }}
	if n, failure := host.DeletePrefix(t.Context(), t.Context(), backend.Deletion{Prefix: "p"}); n != prefixKeys || failure != nil {
		t.Errorf("deleted %d: %+v", n, failure)
	}
	wantReplies(t, m, nil, "keys prefix p\n", "END\n")
}

func deleteThroughEveryNode(t *testing.T, c *clustertest.Cluster) {
	for _, m := range c.Members {
		wantReplies(t, m, nil, fillPrefix+"ms {q}1 0\n\ndelete_prefix p\nkeys prefix p\ndelete_prefix {q}\n", fmt.Sprintf("HD\nDELETED %d\nEND\nDELETED 1\n", prefixKeys))
	}
}

func deleteHeldKeys(t *testing.T, m *clustertest.Member) {
	deleteDuring(t, m, func() {
		wantReplies(t, m, nil, "begin\nmg p1000\nmg p1001\nprepare t\nnowait\ndelete_prefix p1000\n", "OK\nQUEUED\nQUEUED\nHD\nHD\nPREPARED\nOK\n"+wire.ErrHeld+"\n")
	})
}

func TestDeletePrefix(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		deleteThroughEveryNode(t, c)
		step(t, "held keys", func() { deleteHeldKeys(t, c.Follower()) })
		step(t, "the leader changes", func() { deleteDuring(t, c.Leader(), func() { lead(t, c.Follower()) }) })
	})
}

func TestDeletePrefixWithShards(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(1)
		step(t, "slots move", func() {
			deleteDuring(t, c.Leader(), func() {
				c.EnableShards()
				c.AddShard(1, 1)
				c.AwaitBalance()
			})
		})
		deleteThroughEveryNode(t, c)
		step(t, "held keys", func() { deleteHeldKeys(t, c.LeaderOf(1)) })
		step(t, "a shard is removed", func() {
			deleteDuring(t, c.Leader(), func() { c.RemoveShard(1) })
		})
	})
}
