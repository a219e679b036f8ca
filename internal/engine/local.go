package engine

import (
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/counters"
	"weensydb/internal/base/chans"
	"weensydb/internal/storage/wal"
)

// Local is the Engine of a single node, with its write-ahead log and snapshots, or
// a cache.
type Local struct {
	*Engine

	// Calls is for the embedded API. Its Backend is the Engine, unless the owner replaces it.
	Calls backend.Host

	wal     *localLog   // nil in a cache
	saved   *savedCache // or nil
	started bool

	stopQuotas func() // set by Start
}

func newLocal(e *Engine, log *localLog) *Local {
	calls := backend.Host{Backend: e, Callers: backend.NewCallers(e.log.Failed()), Gate: e.gate}
	return &Local{Engine: e, Calls: calls, wal: log}
}

// Open opens a write-ahead log and recovers its data. It sets the MaxUnsynced, Logger,
// OnSnapshot, OnRecord, Buffer, Extended, InAppendix, Needed, Start, Pace and OnSync of o itself.
func Open(c Config, o wal.Options) (*Local, error) {
	o.Start = c.Start()
	log := &localLog{lazy: o.Mode != wal.Always}
	e, err := log.open(c, o)
	if err != nil {
		return nil, err
	}
	return newLocal(e, log), nil
}

// Start returns the position after which a database begins if it is created now.
func (c Config) Start() uint64 {
	if c.StartPosition == nil {
		return 0
	}
	now := c.Now()
	if c.Trusted != nil {
		if r := c.Trusted.read(now.UnixMilli()); r.ceiling < unknownTime { // in a cluster, a quorum has been heard
			now = time.UnixMilli(r.ceiling) // a start that is too low would repeat tokens
		}
	}
	return c.StartPosition(now)
}

// Start makes l ready for requests and starts taking snapshots.
func (l *Local) Start() {
	l.started = true
	l.stopQuotas = l.FollowQuotas()
	if l.wal == nil {
		l.Engine.Start(0)
		return
	}
	l.Engine.Start(l.wal.NextPosition() - 1)
	l.checkLimit()
	l.wal.snapshots.start()
}

// Close ends Calls, makes the log durable, closes it and releases the memory. Other
// users of the Engine must have finished. It returns the error of a failed log. It is
// called once.
func (l *Local) Close() error {
	defer l.Free()
	l.Calls.Stop()
	l.Calls.Wait()
	if l.started {
		l.stopQuotas()
		l.Stop()
	}
	if l.wal == nil {
		return l.closeCache()
	}
	if l.started {
		l.wal.snapshots.stop()
	}
	l.diskQueries.Wait()
	return l.wal.Close()
}

// Failed returns a channel that is closed when the log fails.
func (l *Local) Failed() <-chan struct{} { return l.log.Failed() }

// Err returns why the log has failed, or nil.
func (l *Local) Err() error {
	if chans.IsClosed(l.Failed()) {
		return l.wal.Err()
	}
	return nil
}

// Counters returns the statistics of the Table, the log and the SSD, also after Close.
func (l *Local) Counters() *counters.DB {
	return &counters.DB{
		Table: l.Stats(), Log: l.LogCounters(), SSD: l.SSDCounters(), Now: l.Present(), Quotas: l.Quotas(),
		Incidents: l.Table().Incidents(),
	}
}
