package server

import (
	"context"
	"errors"
	"iter"
	"net"

	"weensydb/internal/backend"
	"weensydb/internal/backend/logpage"
	"weensydb/internal/backend/watch"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// An Executor is a fake database. Its methods are those of backend.Backend, or answer one kind of query.
type Executor interface {
	Now() int64
	Execute(req *store.Request, res *store.Result, t *backend.Ticket) (now bool)
	Abandon(t *backend.Ticket)
	Stable() uint64
	WhenStable(position uint64, wake func())
	Scan(bucket int, visit func(key []byte, it *store.Item, size int)) (position uint64)
	Snapshot(t *Transfer)
	Prepared() (all []store.Holding, position uint64)
	Stats() store.Stats
	SetMemory(n int64)
}

// BackendOf is for the tests outside the package.
func BackendOf(e Executor) backend.Backend { return executorBackend{e} }

// executorBackend makes an Executor a backend.Backend. What an Executor lacks is unsupported.
type executorBackend struct{ Executor }

func (e executorBackend) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	t.Restrict(req)
	return e.Executor.Execute(req, res, t)
}

func (e executorBackend) Query(q *backend.Query, _ *backend.Ticket) bool {
	switch {
	case q.Kind == backend.Stats, q.Kind == backend.ItemStats:
		q.Stats = e.Stats()
	case q.Kind == backend.SetMemory:
		e.SetMemory(q.Memory)
	case q.Kind == backend.Prepared:
		q.Prepared, q.Barrier = e.Prepared()
	case q.Kind == backend.Locks: // it has none
	case q.Kind == backend.Scan && !q.Lengths:
		q.Barrier = e.Scan(q.Bucket, q.Collector())
	case q.Kind == backend.Clock:
		q.Err = watch.ErrNoLog
	default:
		q.Err = errors.ErrUnsupported
	}
	return true
}

func (e executorBackend) Snapshot(t backend.Transfer) { e.Executor.Snapshot(t.Receiver.(*Transfer)) }

func (executorBackend) Watch(context.Context, watch.Request) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) { yield(watch.Event{}, watch.ErrNoLog) }
}

func (executorBackend) ReadLog(context.Context, logpage.Request) (logpage.Page, error) {
	return logpage.Page{}, watch.ErrNoLog
}

func (executorBackend) Position(context.Context) (uint64, error) { return 0, watch.ErrNoLog }
func (executorBackend) Prefetch([][]byte)                        {}

// Accept serves a connection that a test has accepted.
func (s *Server) Accept(nc net.Conn) bool { return s.accept(nc, wire.Memcache, endpoint.Options{}) }
