// Package host is the part of a node that does not depend on where its data is: the server with its listeners, the
// health monitor and the statistics. A single node and a member of a cluster each own a Host.
//
// The owner calls New, StartHealth and ServeAll. To stop, it calls Shutdown, ends the context of StartHealth, and
// calls Wait before it frees the data.
package host

import (
	"context"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/activity"
	"weensydb/internal/backend/counters"
	"weensydb/internal/backend/health"
	"weensydb/internal/base/idle"
	"weensydb/internal/server"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/wire"
)

// Config says what a Host serves.
type Config struct {
	server.Config // New sets Health

	Err             func() error        // why the node has failed, or nil
	Counters        func() *counters.DB // of the Table and the log
	SurveyMailboxes func(*counters.MailboxSurvey)
	Backups         *health.Backups // nil in a cache
	Cluster         *Cluster        // nil on a single node
	Pace            *idle.Pace      // of the health checks; may be nil
}

// A Cluster is what a member adds to the reports of its Host.
type Cluster struct {
	// Leads reports whether the node executes requests itself.
	Leads func() bool

	// Health returns the conditions of the whole cluster, given those of this node.
	Health func(now time.Time, data *counters.DB, own []health.Condition) []health.Condition

	// Activity asks all nodes for their OwnActivity.
	Activity func(context.Context) activity.Survey
}

// A Host serves the clients of a node. It is safe for concurrent use, apart from the calls of its owner.
type Host struct {
	Server *server.Server

	config    Config
	listeners Listeners
	sockets   []string // see ownSocketFiles
	listening atomic.Bool
	running   sync.WaitGroup

	rules     health.Local           // only checkHealth uses it
	mailboxes counters.MailboxSurvey // checkHealth advances it
}

// New returns a Host that serves nothing yet.
func New(c Config) *Host {
	h := &Host{config: c}
	h.rules = health.Local{
		Dir: c.Dir, Guard: c.Guard, Evicts: c.Cache && !c.NoEviction, Member: c.Cluster != nil,
		Dropped: &c.Gate.Overloads, Delayed: &c.Gate.Delayed, Refused: &c.Gate.QuietRefusals,
	}
	monitor := health.NewMonitor(c.Logger, h.checkHealth)
	monitor.Backups, monitor.Activity, monitor.Pace = c.Backups, h.Activity, c.Pace
	monitor.Quotas = c.QuotaFile.Quotas
	h.config.Health = monitor
	h.Server = server.New(h.config.Config)
	return h
}

// StartHealth checks the health once, and then at intervals until life ends.
func (h *Host) StartHealth(life context.Context) {
	h.config.Health.Check(time.Now())
	h.running.Go(func() { h.config.Health.Run(life) })
}

func (h *Host) checkHealth(now time.Time) []health.Condition {
	cluster, backups := h.config.Cluster, h.config.Backups
	if !h.config.Cache {
		h.config.SurveyMailboxes(&h.mailboxes)
	}
	data := h.dataCounters()
	found := h.rules.Check(now, data, cluster == nil || cluster.Leads())
	if cluster != nil {
		found = cluster.Health(now, data, found)
	}
	if backups != nil {
		found = append(found, backups.Check(now, data.Log.LastBackup)...)
	}
	return found
}

// ServeAll serves the result of Listen in the background, until Shutdown. It may be called once.
func (h *Host) ServeAll(listeners Listeners) {
	h.listeners, h.sockets = listeners, listeners.ownSocketFiles()
	h.listening.Store(len(listeners) > 0)
	for _, l := range listeners {
		h.running.Go(func() { h.Server.Serve(endpoint.Listener{Listener: l.Listener}, l.Dialect) })
	}
}

// Listening reports whether the Host has listeners.
func (h *Host) Listening() bool { return h.listening.Load() }

// Addr returns the first address of a dialect in ServeAll as it was bound, or "" if there is none.
func (h *Host) Addr(d wire.Dialect) string { return h.listeners.first(d) }

// Shutdown closes the listeners, and each connection between two requests. When ctx ends, it closes the rest and
// returns the error of ctx. A member tells its clients that their other requests were not executed.
func (h *Host) Shutdown(ctx context.Context) error {
	for _, path := range h.sockets {
		os.Remove(path) // the next start replaces one that remains
	}
	if h.config.Cluster != nil {
		return h.Server.Resign(ctx)
	}
	return h.Server.Shutdown(ctx)
}

// Wait returns when the goroutines of StartHealth and ServeAll have ended.
func (h *Host) Wait() { h.running.Wait() }

// Err returns why the node has failed, or nil.
func (h *Host) Err() error { return h.config.Err() }

// Direct returns the database as the RPC API uses it.
func (h *Host) Direct() backend.Host { return h.Server.Direct() }

// ServerConfig returns the configuration of the node, with its health monitor.
func (h *Host) ServerConfig() *server.Config { return &h.config.Config }

// Counters returns the statistics of the Table, the log and the connections, also after Shutdown.
func (h *Host) Counters() *counters.DB {
	c := h.dataCounters()
	c.Server = h.Server.Counters()
	return c
}

func (h *Host) dataCounters() *counters.DB {
	c := h.config.Counters()
	c.Mailboxes = h.mailboxes.Latest()
	return c
}

// OwnActivity returns the users, quotas and hot keys of this node.
func (h *Host) OwnActivity() *activity.Report {
	return activity.Of(h.Counters(), h.Direct().Stats, h.config.DisableDump)
}

// Activity returns the OwnActivity of every node, within a few seconds.
func (h *Host) Activity(ctx context.Context) activity.Survey {
	if cluster := h.config.Cluster; cluster != nil {
		return cluster.Activity(ctx)
	}
	return activity.Survey{{Report: h.OwnActivity()}}
}
