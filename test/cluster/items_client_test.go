//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/linear"
)

// overClient is the step of a program with the Go client.
func (w *items) overClient(db *client.Client) step {
	return func(rng *rand.Rand) (served bool, err error) {
		ctx, cancel := impatient()
		defer cancel()
		g := w.group()
		call, op := g.history.Now(), g.compose(rng)
		var got linear.Answer
		var o outcome
		if n := rng.IntN(10); n < 3 {
			key := rng.IntN(groupKeys)
			op = linear.Op{Verb: linear.Transact, Parts: &[]linear.Op{g.get(key), g.set(key), g.set((key + 1) % groupKeys)}}
			got, o, err = transact(ctx, db, *op.Parts, n == 0, rng.IntN(4) > 0)
		} else {
			got, o = perform(ctx, db, op)
		}
		g.record(op, call, o, got)
		return o == answered, err
	}
}

func found(item client.Item) linear.Answer {
	return linear.Answer{Value: new(string(item.Value)), Token: item.CAS}
}

func perform(ctx context.Context, db *client.Client, op linear.Op) (got linear.Answer, o outcome) {
	var err error
	switch key, value := op.KeyName(), []byte(op.Value); {
	case op.Verb == linear.Get:
		var item client.Item
		item, err = db.Get(ctx, key)
		got = found(item)
	case op.Verb == linear.Count:
		var sum uint64
		sum, err = db.Increment(ctx, key, op.Delta)
		got.Value = new(strconv.FormatUint(sum, 10))
	case op.Verb == linear.Remove:
		err = db.Delete(ctx, key)
	case op.Mode == linear.ModeAdd:
		err = db.Add(ctx, key, value)
	case op.Token != 0:
		err = db.CompareAndSwap(ctx, client.Item{Key: key, Value: value, CAS: op.Token})
	default:
		err = db.Set(ctx, key, value)
	}
	switch o = outcomeOf(err); {
	case o != refused:
	case errors.Is(err, client.ErrNotFound):
		return linear.Answer{Status: linear.NotFound}, answered
	case errors.Is(err, client.ErrNotStored):
		return linear.Answer{Status: linear.NotStored}, answered
	case errors.Is(err, client.ErrExists):
		return linear.Answer{Status: linear.Exists}, answered
	}
	return got, o
}

// transact executes a get and two sets with Update, or in two phases. A prepared transaction is
// always resolved, so its outcome is never unknown.
func transact(ctx context.Context, db *client.Client, parts []linear.Op, prepare, commit bool) (linear.Answer, outcome, error) {
	keys, answers := []string{parts[1].KeyName(), parts[2].KeyName()}, make([]linear.Answer, len(parts))
	decide := func(tx *client.Tx) error {
		item, err := tx.Get(keys[0])
		if answers[0] = found(item); err != nil {
			answers[0] = linear.Answer{Status: linear.NotFound}
		}
		return errors.Join(tx.Set(keys[0], []byte(parts[1].Value)), tx.Set(keys[1], []byte(parts[2].Value)))
	}
	got := linear.Answer{Parts: &answers}
	if !prepare {
		return got, outcomeOf(db.Update(ctx, keys, decide)), nil
	}
	name, resolve, o := "tx"+parts[1].Value, db.AbortPrepared, refused
	if db.Prepare(ctx, name, keys, decide) == nil && commit {
		resolve, o = db.CommitPrepared, answered
	}
	var err error
	testutil.Poll(func() bool {
		ctx, cancel := impatient()
		defer cancel()
		err = resolve(ctx, name)
		return err == nil || errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrDecided)
	})
	if err != nil {
		err = fmt.Errorf("cannot resolve the prepared transaction %s: %w", name, err)
	}
	return got, o, err
}
