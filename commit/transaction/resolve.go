package transaction

import (
	"context"
	"errors"

	"weensydb/internal/base/chans"
	"weensydb/internal/protocols/commit"
)

// A resolver ends what was left prepared at a resource: by an earlier Manager that had not
// decided, by an Abort that did not arrive, or by a Prepare that arrived after it. With a
// Store it also finishes the overdue transactions of other Managers.
type resolver struct {
	manager  *Manager
	name     string
	resource Resource
	wanted   chan struct{} // holds one token
}

// look has the resource asked soon.
func (r *resolver) look() {
	chans.Signal(r.wanted)
}

// loop asks until the Manager is closed. Close does not cut the first time short: a program that
// never runs for long would leave keys held for ever.
func (r *resolver) loop() {
	life := context.Background()
	for attempt, open := 0, true; open; life = r.manager.life {
		err := r.resolve(life)
		if err == nil {
			attempt, open = 0, r.manager.wait(r.manager.config.Poll, r.wanted)
			continue
		}
		if r.manager.life.Err() != nil {
			return // closed while it was asked
		}
		if attempt == 0 {
			r.manager.config.Logger.Warn("cannot list or abort the prepared transactions of a resource; retrying", "resource", r.name, "error", err)
		}
		open = r.manager.pause(attempt)
		attempt++
	}
}

// resolve asks the resource once. A transaction that nobody has a record of is aborted:
// that is the rule of presumed abort.
func (r *resolver) resolve(life context.Context) error {
	ctx, cancel := context.WithTimeout(life, r.manager.config.Timeout)
	defer cancel()
	ids, failed := r.resource.Prepared(ctx)
	if failed != nil {
		return failed
	}
	for _, id := range ids {
		if err := r.end(life, id); err != nil {
			if failed = err; r.manager.life.Err() != nil {
				break // or Close might wait for a time-out of each
			}
		}
	}
	return failed
}

// end commits or aborts a prepared transaction, unless somebody is still running it.
func (r *resolver) end(life context.Context, id string) error {
	if r.manager.isLive(id) {
		return nil
	}
	ctx, cancel := context.WithTimeout(life, r.manager.config.Timeout)
	defer cancel()
	verdict, err := r.manager.decisions.verdict(ctx, id)
	switch verdict {
	case commit.Abort:
		if err = r.manager.call(r.resource.Abort, id); errors.Is(err, ErrHeuristic) {
			return nil // it was committed and forgotten since we asked
		}
	case commit.Commit:
		if err = r.manager.call(r.resource.Commit, id); errors.Is(err, ErrHeuristic) {
			r.manager.config.Logger.Error("a resource aborted a transaction that is committed elsewhere", "resource", r.name, "transaction", id, "error", err)
			return nil
		}
	}
	return err
}
