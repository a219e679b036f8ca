package archiver

import (
	"context"
	"errors"
	"sync"
	"time"

	"weensydb/internal/archive/logstream"
	"weensydb/internal/base/chans"
)

const (
	reportPause  = time.Second      // between two reports
	reportRepeat = 10 * time.Second // of an unchanged time, for a server that has lost it in a crash
	refusedPause = time.Minute      // after a refusal

	// emptyWait is how long a new archiver must have nothing restorable before it contradicts its predecessor.
	emptyWait = time.Minute
)

// A reporter tells the server the restorable time, for its --max-backup-age. Its failures are no warnings: the
// archive does not depend on it, and the server warns if it hears nothing.
type reporter struct {
	archiver *Archiver
	conn     *connection // or nil

	identity string    // to which the rest applies
	reported int64     // the last time that the server has accepted, or unreported
	changed  time.Time // of reported or identity
}

const unreported = -1

// startReports reports until ctx ends or stop is called.
func (a *Archiver) startReports(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { (&reporter{archiver: a}).run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

func (r *reporter) run(ctx context.Context) {
	defer r.disconnect()
	for pause := reportPause; chans.Sleep(ctx, pause); {
		pause = reportPause
		restorable, due := r.next(r.archiver.State())
		if !due {
			continue
		}
		if err := r.send(ctx, restorable); err != nil {
			r.archiver.Log.Debug("cannot report the restorable time to the server", "error", err)
			r.disconnect()
			pause = maxRetryPause
			if errors.Is(err, logstream.ErrRefused) {
				pause = refusedPause
			}
		}
	}
}

// next returns the report for a state, and whether it is due.
func (r *reporter) next(s State) (restorable int64, due bool) {
	if s.Identity != r.identity {
		r.identity, r.reported, r.changed = s.Identity, unreported, time.Now()
	}
	knowsEnd := !s.Standby || s.Empty // a standby can be behind, but it may have repeated a time that was lost
	switch unchanged := time.Since(r.changed); {
	case s.Identity == "":
		return 0, false
	case s.Restorable < r.reported && knowsEnd: // the server keeps the highest time until it is withdrawn
		return 0, true
	case s.Restorable == 0: // after a mere gap, an earlier run still has the time that the server knows
		return 0, s.Empty && r.reported == unreported && !s.Standby && unchanged >= emptyWait
	default:
		return s.Restorable, s.Restorable != r.reported || unchanged >= reportRepeat
	}
}

func (r *reporter) send(ctx context.Context, restorable int64) (err error) {
	if r.conn == nil {
		if r.conn, err = r.archiver.dial(ctx); err != nil {
			return err
		}
	}
	if err := r.conn.ReportRestorable(r.identity, restorable); err != nil {
		return err
	}
	r.reported, r.changed = restorable, time.Now()
	return nil
}

func (r *reporter) disconnect() {
	if r.conn != nil {
		r.conn.close()
		r.conn = nil
	}
}
