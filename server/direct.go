package server

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"time"

	"weensydb/internal/auth"
	"weensydb/internal/direct"
	"weensydb/internal/watch"
	"weensydb/store"
	"weensydb/wire"
)

// Direct returns the Server as the RPC API of this module sees it.
func (s *Server) Direct() direct.Host { return host{s} }

type host struct{ s *Server }

func (h host) Limits() direct.Limits {
	c := &h.s.env.Config
	return direct.Limits{
		Cache: c.Cache, DisableDump: c.DisableDump, MaxItemSize: c.MaxItemSize,
		RequestTimeout: c.RequestTimeout, WriteTimeout: c.WriteTimeout, Gate: c.Gate,
	}
}

func (h host) Enter() bool {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	if !h.s.closing {
		h.s.sessions.Add(1)
	}
	return !h.s.closing
}

func (h host) Leave()                    { h.s.sessions.Done() }
func (h host) Stopping() <-chan struct{} { return h.s.done }
func (h host) CutOff() <-chan struct{}   { return h.s.cutOff.Done() }
func (h host) Engine() direct.Engine     { return h.s.env.Executor.(direct.Engine) }

func (h host) Watch(ctx context.Context, r watch.Request) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) {
		stats := &h.s.env.stats
		stats.watchers.Add(1)
		defer stats.watchers.Add(-1)
		for event, err := range h.s.env.Executor.(watcher).Watch(ctx, r) {
			if errors.Is(err, watch.ErrSlow) {
				stats.slowWatchers.Add(1)
			}
			if !yield(event, err) {
				return
			}
		}
	}
}

func (h host) Permits(g *auth.Grant, op wire.Op, names ...[]byte) bool {
	if !h.s.env.users {
		return true
	}
	ok := rules[op].scope != noRule && g.Has(rules[op].rights)
	for _, name := range names {
		ok = ok && g.Permits(name)
	}
	if !ok {
		h.s.env.Gate.Denied.Add(1)
	}
	return ok
}

func (h host) Submit(req *store.Request, res *store.Result) *direct.Pending {
	done := make(chan struct{})
	t := NewTicket(func() { close(done) })
	if h.s.env.Executor.Execute(req, res, t) {
		return nil
	}
	return &direct.Pending{Done: done, Abandonable: t.Cancel != nil, Abandon: func() { h.s.env.Executor.Abandon(t) }}
}

func (h host) WhenStable(barrier uint64) <-chan struct{} {
	if h.s.env.Executor.Stable() >= barrier {
		return nil
	}
	stable := make(chan struct{})
	h.s.env.Executor.WhenStable(barrier, func() { close(stable) })
	return stable
}

func (h host) Observe(o *direct.Observation) {
	stats, kind := &h.s.env.stats, kinds[o.Op%maxOps]
	now, arrived := time.Since(epoch), o.Arrived.Sub(epoch)
	t := &stats.tallies[rand.N(len(stats.tallies))]
	t.commands[o.Op%maxOps].Add(1)
	t.latency[kind].Observe(now-arrived, 1)
	if (kind == readKind || kind == writeKind) && len(o.Key) > 0 && rand.N(sampleInterval) == 0 {
		stats.hot.add(o.Key, now)
	}
	if now-arrived < h.s.env.slowThreshold() {
		return
	}
	stats.slowRequests.Add(1)
	e := slowEntry{span: span{arrived: arrived, executed: o.Executed.Sub(epoch)}, ended: now, time: time.Now().UnixMilli(), addr: o.Remote, user: o.User}
	e.add(o.Op, 1)
	e.nameAfter(&wire.Request{Op: o.Op, Key: o.Key})
	stats.slow.add(&e)
}
