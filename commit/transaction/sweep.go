package transaction

import (
	"context"
	"errors"
	"slices"
	"strings"

	"weensydb/client"
	"weensydb/internal/protocols/commit"
	"weensydb/machine"
)

// pollsPerSweep is the interval between sweeps, in units of Config.Poll. It is long because
// a sweep makes the Store list all of its keys.
const pollsPerSweep = 720

// keepSweeping sweeps until the Manager is closed.
func (m *Manager) keepSweeping(g *register) {
	for polls := 0; m.wait(m.config.Poll, nil); polls++ {
		if polls%pollsPerSweep != 0 {
			continue
		}
		if err := g.sweep(m.life); err != nil && m.life.Err() == nil {
			m.config.Logger.Warn("cannot remove old records from the decision store", "error", err)
		}
	}
}

// sweep gives an expiry to the records that their owners have left behind. It only frees
// memory: the resolvers finish the transactions.
func (g *register) sweep(life context.Context) error {
	var failed error
	committed := map[string][]machine.NodeID{}
	for item, err := range g.config.Store.All(life, g.config.Prefix+g.name+"-") {
		if err != nil {
			return err
		}
		id := strings.TrimPrefix(item.Key, g.config.Prefix)
		switch r, err := parseRecord(item); {
		case err != nil:
			failed = err
		case !r.overdue() || !item.Expiry.IsZero():
		case r.State == commit.Commit:
			committed[id] = r.Resources
		default:
			ctx, cancel := context.WithTimeout(life, g.config.Timeout)
			_, err := g.verdict(ctx, id)
			if cancel(); err != nil {
				return err
			}
		}
	}
	if len(committed) == 0 {
		return failed
	}
	// Every branch had prepared before the records above were read. So a resource that does
	// not list the transaction now has committed it.
	prepared := map[machine.NodeID][]string{}
	for name, resource := range g.config.Resources {
		ctx, cancel := context.WithTimeout(life, g.config.Timeout)
		ids, err := resource.Prepared(ctx)
		if cancel(); err == nil {
			prepared[machine.NodeID(name)] = ids
		}
	}
	for id, resources := range committed {
		needed := slices.ContainsFunc(resources, func(name machine.NodeID) bool {
			ids, listed := prepared[name]
			return !listed || slices.Contains(ids, id)
		})
		if needed {
			continue
		}
		if err := g.retire(life, id); err != nil {
			return errors.Join(failed, err)
		}
	}
	return failed
}

// retire lets the record of a transaction expire that is committed everywhere.
func (g *register) retire(life context.Context, id string) error {
	ctx, cancel := context.WithTimeout(life, g.config.Timeout)
	defer cancel()
	_, err := g.change(ctx, id, func(r *record, tx *client.Tx, key string) error {
		if r.State != commit.Commit {
			return nil
		}
		return r.put(tx, key, keepOutcome)
	})
	return err
}
