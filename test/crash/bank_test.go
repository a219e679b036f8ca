//go:build integration

package crash_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil/linear"
)

const (
	accountGroup = 20 // of the keys
	accounts     = 50
	deposit      = 1000 // in each account, at first
	tellers      = 24
)

// errTotal is money that was lost, or made.
var errTotal = errors.New("the total of all accounts has changed")

// A bank is accounts between which tellers transfer money. Whoever looks at all of
// them at one instant, whenever that is, finds the same total.
type bank struct {
	orders orders
	rng    *rand.Rand
	torn   bool // broken: transfers are no transactions

	child                        *child
	transfers, conflicts, audits atomic.Int64
}

// TestBank: transfers keep the total, for audits meanwhile and after crashes.
func TestBank(t *testing.T) {
	t.Parallel()
	kills := (*killsFlag + 1) / 2
	if testing.Short() {
		kills = min(kills, 2)
	}
	b := &bank{orders: orders{Dir: newDir(t), Durability: weensydb.DurabilityAlways, Snapshots: true}, rng: newRand(t)}
	if err := b.run(t, kills); err != nil {
		t.Fatal(err)
	}
}

// TestCatchesTornTransfers: the same conditions without a transaction do not.
func TestCatchesTornTransfers(t *testing.T) {
	b := &bank{orders: orders{Dir: newDir(t), Durability: weensydb.DurabilityNone}, rng: newRand(t), torn: true}
	if err := b.run(t, caughtWithin); !errors.Is(err, errTotal) {
		t.Errorf("want another total, got %v", err)
	}
}

// run has the server killed so many times.
func (b *bank) run(t *testing.T, kills int) (err error) {
	defer func() {
		t.Logf("%d kills; %d transfers, %d with a conflict, %d audits", kills, b.transfers.Load(), b.conflicts.Load(), b.audits.Load())
		if b.child != nil {
			b.child.Kill()
		}
	}()
	if b.child, err = start(b.orders); err != nil {
		return err
	}
	if err := b.open(); err != nil {
		return err
	}
	for range kills {
		if err := b.business(); err != nil {
			return err
		}
		if b.child, err = start(b.orders); err != nil {
			return err
		}
		line, err := b.child.dial()
		if err != nil {
			return err
		}
		err = b.audit(line, true)
		line.hangUp()
		if err != nil {
			return fmt.Errorf("after a crash: %w", err)
		}
	}
	return nil
}

// open puts the deposits into the accounts.
func (b *bank) open() error {
	line, err := b.child.dial()
	if err != nil {
		return err
	}
	defer line.hangUp()
	var sets []linear.Op
	for key := range accounts {
		sets = append(sets, linear.Op{Verb: linear.Store, Dialect: linear.Weensy, Group: accountGroup, Key: key, Value: fmt.Sprint(deposit)})
	}
	_, err = line.ask(linear.Op{Verb: linear.Transact, Dialect: linear.Weensy, Parts: &sets})
	return err
}

// business lets the tellers work until the server is killed.
func (b *bank) business() error {
	enough := b.transfers.Load() + 1 + b.rng.Int64N(1500)
	reached, done := make(chan struct{}), make(chan error, tellers)
	for range tellers {
		line, err := b.child.dial()
		if err != nil {
			return err
		}
		rng := rand.New(rand.NewPCG(b.rng.Uint64(), b.rng.Uint64()))
		go func() {
			defer line.hangUp()
			for {
				err := b.work(line, rng)
				if err != nil {
					done <- err
					return
				}
				if b.transfers.Add(1) == enough {
					close(reached)
				}
			}
		}()
	}
	left := tellers
	var err error
	select {
	case <-reached:
		time.Sleep(time.Duration(b.rng.IntN(3000)) * time.Microsecond) // the moment is to be a random one
	case err = <-done:
		left--
	}
	b.child.Kill()
	for range left {
		if e := <-done; errors.Is(e, errTotal) || errors.Is(e, linear.ErrUnexpected) {
			err = errors.Join(err, e)
		}
	}
	return err
}

// work makes one transfer, and now and then an audit.
func (b *bank) work(line *line, rng *rand.Rand) error {
	if rng.IntN(10) == 0 {
		if err := b.audit(line, rng.IntN(2) == 0); err != nil {
			return err
		}
	}
	for {
		done, err := b.transfer(line, rng)
		if done || err != nil {
			return err
		}
		b.conflicts.Add(1)
	}
}

// balance is what a read of an account shows.
func balance(got linear.Answer) (int, error) {
	if got.Value == nil {
		return 0, fmt.Errorf("%w: an account is gone", errTotal)
	}
	n, err := strconv.Atoi(*got.Value)
	if err != nil {
		err = fmt.Errorf("%w: %w", errTotal, err)
	}
	return n, err
}

// transfer reads two accounts, and changes them if nobody has meanwhile.
func (b *bank) transfer(line *line, rng *rand.Rand) (done bool, err error) {
	from := linear.Op{Verb: linear.Get, Dialect: dialect(rng.IntN(2) == 0, rng.IntN(2) == 0), Group: accountGroup, Key: rng.IntN(accounts)}
	from.ShowToken = from.Dialect == linear.Classic
	to := from
	to.Key = (from.Key + 1 + rng.IntN(accounts-1)) % accounts
	pair := []linear.Op{from, to}
	found, err := ask(line, pair, rng.IntN(2) == 0)
	if err != nil {
		return false, err
	}
	var balances [2]int
	for i, got := range found {
		if balances[i], err = balance(got); err != nil {
			return false, err
		}
	}
	amount := rng.IntN(balances[0] + 1)
	balances[0] -= amount
	balances[1] += amount
	for i, got := range found {
		change := &pair[i]
		if change.Verb = linear.Store; change.Dialect == linear.Weensy {
			change.Verb = linear.SwapValue
		}
		change.Value, change.Old, change.Token = fmt.Sprint(balances[i]), *got.Value, got.Token
	}
	changed, err := ask(line, pair, !b.torn)
	return changed != nil && changed[0].Status == linear.Done, err
}

// ask sends requests, as a transaction or one by one. Of a transaction that was
// aborted there are no answers.
func ask(line *line, ops []linear.Op, together bool) (answers []linear.Answer, err error) {
	if together {
		got, err := line.ask(linear.Op{Verb: linear.Transact, Dialect: ops[0].Dialect, Parts: &ops})
		if err != nil || got.Parts == nil {
			return nil, err
		}
		return *got.Parts, nil
	}
	for _, op := range ops {
		got, err := line.ask(op)
		if err != nil {
			return nil, err
		}
		answers = append(answers, got)
	}
	return answers, nil
}

// audit adds up all accounts, as they are at one instant.
func (b *bank) audit(line *line, onWeensy bool) error {
	var reads []linear.Op
	for key := range accounts {
		reads = append(reads, linear.Op{Verb: linear.Get, Dialect: dialect(onWeensy, false), Group: accountGroup, Key: key})
	}
	found, err := ask(line, reads, true)
	if err != nil {
		return err
	}
	total := 0
	for _, got := range found {
		n, err := balance(got)
		if err != nil {
			return err
		}
		total += n
	}
	if b.audits.Add(1); total != accounts*deposit {
		return fmt.Errorf("%w: from %d to %d", errTotal, accounts*deposit, total)
	}
	return nil
}
