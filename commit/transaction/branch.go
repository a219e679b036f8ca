package transaction

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"weensydb/internal/protocols/commit"
	"weensydb/machine"
)

// A branch is a worker, as the Coordinator sees it: it takes its messages one by one,
// calls the resource, and answers.
type branch struct {
	name     machine.NodeID
	resource Resource
	prepare  func(ctx context.Context, id string) error

	turn  chan bool // to prepare: false if an earlier branch has failed
	next  *branch   // whose turn is after this one's; may be nil
	asked bool      // to prepare: there may be something to abort

	// inbox has room for PREPARE and the decision. A COMMIT that finds it full is lost, as on
	// a network: the branch is about to commit anyway.
	inbox chan machine.Msg
	left  bool // Abort has failed: something may be left
}

func (r *run) add(name machine.NodeID, prepare func(context.Context, string) error) {
	r.branches[name] = &branch{
		name: name, resource: r.manager.config.Resources[string(name)], prepare: prepare,
		turn: make(chan bool, 1), inbox: make(chan machine.Msg, 2),
	}
}

func (b *branch) send(m machine.Msg) {
	select {
	case b.inbox <- m:
	default:
	}
}

// serve does what the Coordinator says.
func (b *branch) serve(r *run) {
	for m := range b.inbox {
		switch m.Kind {
		case commit.Prepare:
			b.vote(r)
		case commit.Commit:
			if err := b.commit(r); err != errGivenUp {
				b.answer(r, commit.Ack, err)
			}
		case commit.Abort:
			if b.asked {
				b.abort(r)
			}
		}
	}
}

// vote prepares when it is the branch's turn. If the transaction cannot happen any more it
// does nothing, and the Coordinator need not know.
func (b *branch) vote(r *run) {
	defer r.preparing.Done()
	b.asked = <-b.turn && r.ctx.Err() == nil
	var err error
	if b.asked {
		err = b.prepare(r.ctx, r.id)
		kind := commit.Yes
		if err != nil {
			kind = commit.No
		}
		b.answer(r, kind, err)
	}
	if b.next != nil {
		b.next.turn <- b.asked && err == nil
	}
}

func (b *branch) answer(r *run, kind string, reason error) {
	select {
	case r.answers <- answer{machine.Msg{From: b.name, Kind: kind}, reason}:
	case <-r.ended:
	}
}

// errGivenUp: the Manager was closed before the resource had committed.
var errGivenUp = errors.New("given up")

// commit tells the resource to commit until it has, or says that it never will.
func (b *branch) commit(r *run) error {
	for attempt := 0; ; attempt++ {
		err := r.manager.call(b.resource.Commit, r.id)
		if err == nil {
			return nil
		}
		if errors.Is(err, ErrHeuristic) {
			b.complain(r, "a resource aborted a transaction that is committed elsewhere", err)
			return fmt.Errorf("resource %q: %w", b.name, err)
		}
		if attempt == 0 {
			r.manager.config.Logger.Warn("a resource failed to commit; retrying", "resource", b.name, "transaction", r.id, "error", err)
		}
		if !r.manager.pause(attempt) {
			return errGivenUp
		}
	}
}

// abort tells the resource once. If that fails the resolver tries on.
func (b *branch) abort(r *run) {
	err := r.manager.call(b.resource.Abort, r.id)
	if errors.Is(err, ErrHeuristic) {
		b.complain(r, "a resource committed a transaction that is aborted elsewhere", err)
		return
	}
	b.left = err != nil
}

// complain says that half of a transaction has happened: people have to look at it.
func (b *branch) complain(r *run, what string, err error) {
	r.manager.config.Logger.Error(what, "resource", b.name, "transaction", r.id, "error", err)
}

// call calls a resource about a transaction that is decided. Nobody but the time ends it.
func (m *Manager) call(f func(context.Context, string) error, id string) error {
	ctx, cancel := context.WithTimeout(context.Background(), m.config.Timeout)
	defer cancel()
	return f(ctx, id)
}

// The pauses between attempts are random, lest those who have failed together try
// again together; the bound doubles from firstPause to longestPause.
const (
	firstPause   = 50 * time.Millisecond
	longestPause = 10 * time.Second
)

// pause waits before another attempt, and reports whether the Manager is still open.
func (m *Manager) pause(attempt int) bool {
	bound := min(firstPause<<min(attempt, 10), longestPause)
	return m.wait(rand.N(bound), nil)
}

// wait waits so long, or until there is a token in early, and reports whether the
// Manager is still open.
func (m *Manager) wait(d time.Duration, early <-chan struct{}) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-early:
	case <-m.life.Done():
		return false
	}
	return true
}
