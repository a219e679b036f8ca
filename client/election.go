package client

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"weensydb/internal/clients/lowlevel"
)

// An Election chooses one leader among its candidates. It consists of a lock, which the leader
// holds, and an item of the same name, which has the leader's value. The lock's fencing token is
// both the leader's epoch and the item's CAS token.
type Election struct {
	// TTL is the duration of the leader's lease; see Mutex.TTL.
	TTL time.Duration

	// Holder labels the leader's lock; see Mutex.Holder.
	Holder string

	// Poll is the interval at which Observe checks for a new leader. 0 means 1 s.
	Poll time.Duration

	db   Coordinator
	name string

	mu     sync.Mutex // guards leader
	leader *Grant     // of the last Campaign that was won
}

const defaultPoll = time.Second

// Election returns the election with the given name. It uses the lock and the key of that name.
func (cl *Client) Election(name string) *Election { return NewElection(network{cl}, name) }

// NewElection returns an Election on db. Applications use [Client.Election].
func NewElection(db Coordinator, name string) *Election { return &Election{db: db, name: name} }

// Campaign blocks until this candidate is elected or ctx is done, and publishes value, such as its
// address, to observers. The candidate leads until [Grant.Lost] is closed. Guard writes that only
// the leader may make with [Tx.Fenced].
func (e *Election) Campaign(ctx context.Context, value []byte) (*Grant, error) {
	mutex := NewMutex(e.db, e.name)
	mutex.TTL, mutex.Holder = e.TTL, e.Holder
	for {
		g, err := mutex.lock(ctx, forever)
		if err != nil {
			return nil, &OpError{"Campaign", e.name, err}
		}
		err = e.db.Commit(ctx, "", []lowlevel.Step{
			{Kind: lowlevel.Hold, Key: e.name, Seen: g.fence},
			{Kind: lowlevel.Put, Key: e.name, Value: value, Token: g.fence},
		})
		if err == nil {
			e.mu.Lock()
			e.leader = g
			e.mu.Unlock()
			return g, nil
		}
		g.Unlock(ctx) // the first error is the one that matters
		if !errors.Is(err, ErrLost) && !errors.Is(err, ErrUnknownOutcome) {
			return nil, &OpError{"Campaign", e.name, err}
		}
	}
}

// Resign gives up the leadership. It returns ErrLost if this candidate is not the leader.
func (e *Election) Resign(ctx context.Context) error {
	e.mu.Lock()
	g := e.leader
	e.leader = nil
	e.mu.Unlock()
	err := ErrLost
	if g != nil {
		err = errors.Unwrap(g.Unlock(ctx))
	}
	return opError("Resign", []string{e.name}, err)
}

// A Leader is the winner of an Election.
type Leader struct {
	Value []byte // the value that it passed to Campaign
	Epoch uint64 // increases with every new leader; 0 if there is no leader
}

// Observe yields the current leader, and then every change of leader that it sees. If ctx is done
// or a request fails, the last pair has an error.
func (e *Election) Observe(ctx context.Context) iter.Seq2[Leader, error] {
	return func(yield func(Leader, error) bool) {
		poll := e.Poll
		if poll <= 0 {
			poll = defaultPoll
		}
		tick := time.NewTicker(poll)
		defer tick.Stop()
		for last, first := uint64(0), true; ; first = false {
			leader, err := e.look(ctx)
			if err != nil {
				yield(Leader{}, &OpError{"Observe", e.name, err})
				return
			}
			if (first || leader.Epoch != last) && !yield(leader, nil) {
				return
			}
			last = leader.Epoch
			select {
			case <-tick.C:
			case <-ctx.Done():
			}
		}
	}
}

// look returns who is the leader. The item tells who was the last one; whether that still
// is, the lock tells. Nobody else can have that epoch, so it need not be one instant.
func (e *Election) look(ctx context.Context) (Leader, error) {
	items, err := e.db.ReadAll(ctx, []string{e.name})
	if err = cmp.Or(checkName(e.name), err); err != nil {
		return Leader{}, err
	}
	item, ok := items[e.name]
	if !ok {
		return Leader{}, nil
	}
	err = e.db.Commit(ctx, "", []lowlevel.Step{{Kind: lowlevel.Hold, Key: e.name, Seen: item.CAS}})
	if errors.Is(err, ErrLost) {
		return Leader{}, nil
	}
	return Leader{item.Value, item.CAS}, err
}
