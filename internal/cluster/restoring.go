package cluster

import (
	"context"
	"iter"

	"weensydb/internal/backend"
	"weensydb/internal/backend/health"
	"weensydb/internal/backend/logpage"
	"weensydb/internal/backend/watch"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/route"
	"weensydb/internal/storage/store"
)

// A cluster that is founded or closed for a restore is in the restoring state until its catalog is Restored. Each node
// that enters it in that state has Restoring in its identity, and serves nothing until it has seen such a catalog.

// restoring reports whether the node must refuse clients because of a restore.
func (n *Node) restoring() bool {
	c := n.gateway.Catalog()
	if c == nil || c.Attempt == 0 {
		return n.identity.Restoring
	}
	return !c.Restored
}

// noteRestoring adds the state to the result of a survey, whose answers have brought the newest catalog.
func (n *Node) noteRestoring(s admin.Status) admin.Status {
	s.Restoring = n.restoring()
	if s.Restoring {
		s.Warnings = append(s.Warnings, health.RestoreWarning)
	}
	return s
}

// A restoringBackend is the Backend of a node's Server. In the restoring state, it passes all calls to a Router that
// never has a leader, so that every front end reports an outage.
type restoringBackend struct {
	*memberBackend
	leaderless *route.Router
}

// clientBackend returns the Backend of the node's Server.
func (n *Node) clientBackend(c route.Config) backend.Backend {
	n.leaderless = route.New(c)
	return &restoringBackend{&memberBackend{n.gateway, n}, n.leaderless}
}

func (b *restoringBackend) current() backend.Router {
	if b.node.restoring() {
		return b.leaderless
	}
	return b.Gateway
}

func (b *restoringBackend) Term() *backend.Term                       { return b.current().Term() }
func (b *restoringBackend) Connected() bool                           { return b.current().Connected() }
func (b *restoringBackend) Send(w *backend.Window, t *backend.Ticket) { b.current().Send(w, t) }
func (b *restoringBackend) Snapshot(t backend.Transfer)               { b.current().Snapshot(t) }

func (b *restoringBackend) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	return b.current().Execute(req, res, t)
}

func (b *restoringBackend) Query(q *backend.Query, t *backend.Ticket) bool {
	return b.current().Query(q, t)
}

func (b *restoringBackend) Watch(ctx context.Context, r watch.Request) iter.Seq2[watch.Event, error] {
	return b.current().Watch(ctx, r)
}

func (b *restoringBackend) Position(ctx context.Context) (uint64, error) {
	return b.current().Position(ctx)
}

func (b *restoringBackend) ReadLog(ctx context.Context, q logpage.Request) (logpage.Page, error) {
	return b.current().ReadLog(ctx, q)
}
