//go:build integration

package crash_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	network "weensydb/client"
)

// A clearing house transfers money by two transactions, one for each account, as if these were on
// different servers: both are prepared, and then both are committed, or aborted. Whoever adds up
// all accounts finds the same total, however the server was killed in between.
type clearing struct {
	orders orders
	rng    *rand.Rand
	hasty  bool // broken: it commits one half before it knows of the other

	child           *child
	db              *network.Client
	transfers, busy atomic.Int64
	mu              sync.Mutex          // guards pending
	pending         map[string]*payment // that may not have ended
}

// A payment is what the coordinator remembers of a transfer.
type payment struct {
	name   string
	from   int
	to     int
	commit bool
}

const clearingAccounts = 12

// TestPreparedTransfers kills the server between prepare and commit, in a mode that syncs nothing
// else.
func TestPreparedTransfers(t *testing.T) {
	t.Parallel()
	kills := (*killsFlag + 1) / 2
	if testing.Short() {
		kills = min(kills, 2)
	}
	c := &clearing{orders: orders{Dir: newDir(t), Durability: weensydb.DurabilityNone, Snapshots: true}, rng: newRand(t)}
	if err := c.run(t, kills); err != nil {
		t.Fatal(err)
	}
}

// TestCatchesHastyCommit: a coordinator that commits the first half too early is found out.
func TestCatchesHastyCommit(t *testing.T) {
	c := &clearing{orders: orders{Dir: newDir(t), Durability: weensydb.DurabilityNone}, rng: newRand(t), hasty: true}
	if err := c.run(t, caughtWithin); !errors.Is(err, errTotal) {
		t.Errorf("want another total, got %v", err)
	}
}

func clearingAccount(i int) string { return fmt.Sprint("balance-", i) }

// open starts the server, and connects.
func (c *clearing) open() (err error) {
	if c.child, err = start(c.orders); err != nil {
		return err
	}
	c.db, err = network.Open(network.Config{Addr: c.child.Memcache, Conns: 2, Timeout: longWait})
	return err
}

// run has the server killed so many times.
func (c *clearing) run(t *testing.T, kills int) error {
	c.pending = map[string]*payment{}
	defer func() {
		t.Logf("%d kills, %d transfers", kills, c.transfers.Load())
		if c.child != nil {
			c.child.Kill()
		}
	}()
	if err := c.open(); err != nil {
		return err
	}
	keys := make([]string, clearingAccounts)
	for i := range keys {
		keys[i] = clearingAccount(i)
	}
	err := c.db.Prepare(context.Background(), "deposit", keys, func(tx *network.Tx) error { // what it does is synced
		for _, key := range keys {
			if err := tx.Set(key, []byte(fmt.Sprint(deposit))); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		err = c.db.CommitPrepared(context.Background(), "deposit")
	}
	for range kills {
		if err == nil {
			err = c.business(keys)
		}
		c.db.Close()
		if err != nil {
			return err
		}
		if err = c.open(); err == nil {
			err = c.recover(keys)
		}
	}
	c.db.Close()
	return err
}

// business transfers money until the server is killed.
func (c *clearing) business(keys []string) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var group sync.WaitGroup
	wrong := make(chan error, 1)
	enough := c.transfers.Load() + 1 + c.rng.Int64N(200)
	reached := make(chan struct{})
	for range 6 {
		rng := rand.New(rand.NewPCG(c.rng.Uint64(), c.rng.Uint64()))
		group.Go(func() {
			for ctx.Err() == nil {
				if c.transfer(ctx, rng) != nil {
					return // the server has gone
				}
				if c.transfers.Add(1) == enough {
					close(reached)
				}
			}
		})
	}
	group.Go(func() {
		for ctx.Err() == nil {
			if err := c.audit(ctx, keys); errors.Is(err, errTotal) {
				wrong <- err
				return
			}
		}
	})
	var err error
	select {
	case err = <-wrong:
	case <-reached:
		time.Sleep(time.Duration(c.rng.IntN(3000)) * time.Microsecond) // the moment is to be a random one
	}
	c.child.Kill()
	cancel()
	group.Wait()
	return err
}

// transfer prepares both halves, in the order of the accounts, and ends them. It returns an error
// if the server has gone.
func (c *clearing) transfer(ctx context.Context, rng *rand.Rand) error {
	from := rng.IntN(clearingAccounts)
	p := &payment{name: fmt.Sprint("t", c.busy.Add(1)), from: from, to: (from + 1 + rng.IntN(clearingAccounts-1)) % clearingAccounts}
	c.mu.Lock()
	c.pending[p.name] = p
	c.mu.Unlock()
	amount := 1 + rng.IntN(50)
	halves := []struct{ account, change int }{{p.from, -amount}, {p.to, amount}}
	if p.from > p.to {
		halves[0], halves[1] = halves[1], halves[0]
	}
	for i, half := range halves {
		key := clearingAccount(half.account)
		err := c.db.Prepare(ctx, fmt.Sprint(p.name, "-", i), []string{key}, func(tx *network.Tx) error {
			item, err := tx.Get(key)
			if err != nil {
				return err
			}
			balance, err := strconv.Atoi(string(item.Value))
			if err != nil {
				return err
			}
			return tx.Set(key, []byte(strconv.Itoa(balance+half.change)))
		})
		if err != nil {
			return err
		}
		if c.hasty && i == 0 {
			if err := c.db.CommitPrepared(ctx, p.name+"-0"); err != nil {
				return err
			}
		}
	}
	c.mu.Lock()
	p.commit = rng.IntN(8) > 0 || c.hasty
	c.mu.Unlock()
	return c.end(ctx, p)
}

// end tells both halves how the payment ends. It can be repeated.
func (c *clearing) end(ctx context.Context, p *payment) error {
	for i := range 2 {
		end := c.db.AbortPrepared
		if p.commit {
			end = c.db.CommitPrepared
		}
		if err := end(ctx, fmt.Sprint(p.name, "-", i)); err != nil && !(c.hasty && errors.Is(err, network.ErrDecided)) {
			return err
		}
	}
	c.mu.Lock()
	delete(c.pending, p.name)
	c.mu.Unlock()
	return nil
}

// recover ends what was under way when the server was killed, and adds up the accounts.
func (c *clearing) recover(keys []string) error {
	for _, p := range c.pending {
		if err := c.end(context.Background(), p); err != nil {
			return fmt.Errorf("after a crash: %s: %w", p.name, err)
		}
	}
	left, err := c.db.Prepared(context.Background())
	if err != nil || len(left) > 0 {
		return fmt.Errorf("after a crash: %v are left, %w", left, err)
	}
	return c.audit(context.Background(), keys)
}

// audit adds up all accounts, as they are at one instant.
func (c *clearing) audit(ctx context.Context, keys []string) error {
	total := 0
	err := c.db.Update(ctx, keys, func(tx *network.Tx) error {
		total = 0
		for _, key := range keys {
			item, err := tx.Get(key)
			if err != nil {
				return err
			}
			balance, err := strconv.Atoi(string(item.Value))
			if err != nil {
				return err
			}
			total += balance
		}
		return nil
	})
	if err == nil && total != clearingAccounts*deposit {
		err = fmt.Errorf("%w: from %d to %d", errTotal, clearingAccounts*deposit, total)
	}
	return err
}
