package transaction

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"weensydb/client"
	"weensydb/internal/base/chans"
	"weensydb/internal/protocols/commit"
	"weensydb/machine"
)

// Store is a WeensyDB that keeps the decisions of several Managers: a *client.Client, usually
// of a cluster, or a *weensydb.DB. See Config.Store.
type Store interface {
	Update(ctx context.Context, keys []string, f func(tx *client.Tx) error) error
	All(ctx context.Context, prefix string) iter.Seq2[client.Item, error]
	Prepared(ctx context.Context) ([]client.PreparedTx, error)
}

// A register keeps decisions in a Store, one record for each transaction:
//
//	        begin           the owner, once            when no resource needs it
//	absent -------> WAIT -+-----------------> COMMIT -+--------------------------> absent
//	                      +-----------------> ABORT --+
//	                        anybody, after the deadline
//
// The record is created before any branch prepares, and never again. A decision only replaces
// WAIT. So a prepared transaction without a record is aborted, and an owner that wakes up after
// an abort has been forgotten finds nothing that it could commit.
type register struct {
	config Config
	name   string // random, kept in the Store: all IDs begin with it
}

// A record is the value of a transaction's key, as JSON.
type record struct {
	State     string           `json:"state"` // commit.Wait, Commit or Abort; empty if there is no record
	Resources []machine.NodeID `json:"resources,omitempty"`
	Deadline  time.Time        `json:"deadline,omitzero"` // until then, others leave it to its owner
}

func (r record) overdue() bool { return time.Now().After(r.Deadline) }

const (
	// maxPrefix limits Config.Prefix, in bytes.
	maxPrefix = 128

	// nameSize is the length of a register's name, in base32 digits.
	nameSize = 16

	// keepOutcome is how long a record stays that others have finished, so that its owner
	// can still learn the outcome. Atomicity does not depend on it.
	keepOutcome = 24 * time.Hour
)

// errNotCommitted means that the decision to commit is not recorded, and never will be.
var errNotCommitted = errors.New("the decision could not be recorded")

func openRegister(c Config) (*register, error) {
	ctx, cancel := context.WithTimeout(context.Background(), c.Timeout)
	defer cancel()
	g, key := &register{config: c}, c.Prefix+"name"
	_, err := c.Store.Prepared(ctx)
	if !errors.Is(err, client.ErrNoLog) { // a cache would evict decisions
		err = untilKnown(ctx, func() error {
			return c.Store.Update(ctx, []string{key}, func(tx *client.Tx) error {
				if item, err := tx.Get(key); !errors.Is(err, client.ErrNotFound) {
					g.name = string(item.Value)
					return err
				}
				g.name = rand.Text()[:nameSize]
				return tx.Set(key, []byte(g.name))
			})
		})
	}
	if err == nil && (len(g.name) != nameSize || strings.ContainsFunc(g.name, func(c rune) bool { return c < '0' || c > 'Z' })) {
		err = fmt.Errorf("key %q is in use for something else; choose another prefix", key)
	}
	if err != nil {
		return nil, fmt.Errorf("open the decision store: %w", err)
	}
	return g, nil
}

// untilKnown repeats try while its outcome is unknown and ctx is active.
func untilKnown(ctx context.Context, try func() error) error {
	for {
		err := try()
		if !errors.Is(err, client.ErrUnknownOutcome) {
			return err
		}
		if !chans.Sleep(ctx, firstPause) {
			return err
		}
	}
}

// change atomically reads the record of id and lets f change it. It returns the record as f
// has left it.
func (g *register) change(ctx context.Context, id string, f func(r *record, tx *client.Tx, key string) error) (r record, err error) {
	key := g.config.Prefix + id
	err = g.config.Store.Update(ctx, []string{key}, func(tx *client.Tx) error {
		r = record{}
		item, err := tx.Get(key)
		if err == nil {
			r, err = parseRecord(item)
		}
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return err
		}
		return f(&r, tx, key)
	})
	return r, err
}

func parseRecord(item client.Item) (r record, err error) {
	err = json.Unmarshal(item.Value, &r)
	if err != nil || r.State != commit.Wait && r.State != commit.Commit && r.State != commit.Abort {
		return r, fmt.Errorf("key %q does not hold a decision record", item.Key)
	}
	return r, nil
}

// put stores r. A ttl of 0 means no expiry.
func (r *record) put(tx *client.Tx, key string, ttl time.Duration) error {
	value, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return tx.Set(key, value, client.TTL(ttl))
}

// begin creates the record of a new transaction. Each attempt has its own ID, since one that
// seems to have failed may still create its record.
func (g *register) begin(ctx context.Context, workers []machine.NodeID) (id string, _ room, err error) {
	ctx, cancel := context.WithTimeout(ctx, g.config.Timeout)
	defer cancel()
	err = untilKnown(ctx, func() error {
		id = g.name + "-" + rand.Text()
		_, err := g.change(ctx, id, func(r *record, tx *client.Tx, key string) error {
			// One timeout to prepare, and one to decide.
			*r = record{commit.Wait, workers, time.Now().Add(2 * g.config.Timeout).UTC()}
			return r.put(tx, key, 0)
		})
		return err
	})
	if err != nil {
		return "", room{}, storeError(err)
	}
	return id, room{}, nil
}

// storeError describes a failure of the Store. It hides client.ErrUnknownOutcome, which would
// seem to be about the transaction.
func storeError(err error) error {
	if errors.Is(err, client.ErrUnknownOutcome) {
		return fmt.Errorf("decision store: %v", err)
	}
	return fmt.Errorf("decision store: %w", err)
}

// decide records the decision to commit, unless another Manager has aborted. After a lost
// reply it reads the record again.
func (g *register) decide(id string, _ []byte, _ room) error {
	ctx, cancel := context.WithTimeout(context.Background(), g.config.Timeout)
	defer cancel()
	var r record
	unknown := false // a write may have happened, or still may
	err := untilKnown(ctx, func() (err error) {
		r, err = g.change(ctx, id, func(r *record, tx *client.Tx, key string) error {
			if r.State != commit.Wait {
				return nil
			}
			r.State = commit.Commit
			return r.put(tx, key, 0)
		})
		unknown = unknown || errors.Is(err, client.ErrUnknownOutcome)
		return err
	})
	switch {
	case err != nil && unknown:
		return storeError(err)
	case err != nil:
		return fmt.Errorf("%w: %w", errNotCommitted, storeError(err))
	case r.State == commit.Commit:
		return nil
	case r.State == "" && unknown:
		return errors.New("another manager has finished the transaction, and its record has expired")
	}
	return fmt.Errorf("%w: another manager has aborted the transaction after its deadline", errNotCommitted)
}

// verdict returns what to do with a prepared transaction that this Manager is not running.
// It aborts one that is undecided and overdue.
func (g *register) verdict(ctx context.Context, id string) (string, error) {
	if !strings.HasPrefix(id, g.name+"-") {
		return commit.Wait, nil
	}
	r, err := g.change(ctx, id, func(r *record, tx *client.Tx, key string) error {
		if r.State != commit.Wait || !r.overdue() {
			return nil
		}
		*r = record{State: commit.Abort}
		return r.put(tx, key, keepOutcome)
	})
	switch {
	case err != nil:
		return "", storeError(err)
	case r.State == "":
		return commit.Abort, nil
	case !r.overdue():
		return commit.Wait, nil
	}
	return r.State, nil
}

// forget deletes the record of a transaction that its owner has finished. If that fails, a
// sweep removes it.
func (g *register) forget(id string) {
	ctx, cancel := context.WithTimeout(context.Background(), g.config.Timeout)
	defer cancel()
	g.change(ctx, id, func(_ *record, tx *client.Tx, key string) error { return tx.Delete(key) })
}

func (g *register) release(room) {}

func (g *register) close() error { return nil }
