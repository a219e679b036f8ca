package simulated

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"

	"weensydb/internal/testutil/linear"
)

// prefixes is the workload of delete_prefix. Each round has keys of its own.
type prefixes struct {
	load   *load
	rounds atomic.Int64
}

// use stores the keys 10 to 13 and 20 in one transaction, and deletes those that begin with 1.
func (w *prefixes) use(u user, rng *rand.Rand) error {
	group := firstPrefixGroup + int(w.rounds.Add(1))
	began := w.load.now()
	keys := []int{10, 11, 12, 13, 20}
	var sets, gets []linear.Op
	for _, key := range keys {
		value := strings.Repeat("7", 1+rng.IntN(1000))
		sets = append(sets, linear.Op{Verb: linear.Store, Group: group, Key: key, Value: value})
		gets = append(gets, linear.Op{Verb: linear.Get, Group: group, Key: key})
	}
	if _, err := u.execute(transactionOf(sets)); err != nil {
		return err
	}
	prefix := linear.KeyName(group, 1)
	if err := u.deletePrefix(prefix); err != nil {
		return err
	}
	got, err := u.execute(transactionOf(gets))
	if err != nil {
		return err
	}
	for op, got := range transactionOf(gets).Replies(got) {
		exists, matches := got.Status == linear.Done, strings.HasPrefix(op.KeyName(), prefix)
		if exists && matches {
			return fmt.Errorf("delete_prefix %s has left %s", prefix, op.KeyName())
		}
		if !exists && !matches && !w.load.items.flushedSince(began) {
			return fmt.Errorf("%s is missing after delete_prefix %s", op.KeyName(), prefix)
		}
	}
	return nil
}

func transactionOf(parts []linear.Op) linear.Op {
	return linear.Op{Verb: linear.Transact, Group: parts[0].Group, Parts: &parts}
}
