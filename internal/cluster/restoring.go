package cluster

import (
	"context"
	"iter"

	"weensydb/internal/backend"
	"weensydb/internal/backend/health"
	"weensydb/internal/backend/logpage"
	"weensydb/internal/backend/watch"
	"weensydb/internal/cluster/admin"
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

func (b *memberBackend) current() backend.Router {
	if b.node.restoring() {
		return b.node.leaderless
	}
	return b.Gateway
}

func (b *memberBackend) Term() *backend.Term                       { return b.current().Term() }
func (b *memberBackend) Connected() bool                           { return b.current().Connected() }
func (b *memberBackend) Send(w *backend.Window, t *backend.Ticket) { b.current().Send(w, t) }
func (b *memberBackend) Snapshot(t backend.Transfer)               { b.current().Snapshot(t) }

func (b *memberBackend) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	return b.current().Execute(req, res, t)
}

func (b *memberBackend) Query(q *backend.Query, t *backend.Ticket) bool {
	return b.current().Query(q, t)
}

func (b *memberBackend) Watch(ctx context.Context, r watch.Request) iter.Seq2[watch.Event, error] {
	return b.current().Watch(ctx, r)
}

func (b *memberBackend) Position(ctx context.Context) (uint64, error) {
	return b.current().Position(ctx)
}

func (b *memberBackend) ReadLog(ctx context.Context, q logpage.Request) (logpage.Page, error) {
	return b.current().ReadLog(ctx, q)
}
