package transaction_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/commit/transaction"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
	"weensydb/sim"
)

const total = 100

// errHalf: money has come from nowhere, or has gone there.
var errHalf = errors.New("half of a transfer has happened")

// TestKill transfers between two servers. The coordinator is killed at each step, and so is the
// one that takes its place. When the third is ready, nothing is half done, and nothing prepared.
func TestKill(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel() // it waits for disks most of the time
	killed, moved, err := killEverywhere(t, false)
	if err != nil {
		t.Error(err)
	}
	t.Logf("killed at %d steps; %d of the transfers happened", killed, moved)
	if killed < 12 || moved == 0 || moved == killed {
		t.Errorf("killed at %d steps, want 12; %d transfers happened", killed, moved)
	}
}

// TestKillCatches has a coordinator that tells one server to commit before the other has
// prepared.
func TestKillCatches(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	killed, _, err := killEverywhere(t, true)
	if !errors.Is(err, errHalf) {
		t.Errorf("killed at %d steps, and all is well: %v", killed, err)
	}
	t.Logf("killed at %d steps: %v", killed, err)
}

// killEverywhere kills coordinators until one lives to the end. It returns at how many steps
// it did, and how much was moved by those who died.
func killEverywhere(t *testing.T, hasty bool) (killed, moved int, err error) {
	a, b := startServer(t, total), startServer(t, 0)
	order := errand{Dir: t.TempDir(), Servers: []string{a.process.Addr, b.process.Addr}, Hasty: hasty}
	for {
		order.Settle, order.Dies = false, killed+1
		died := errandRole.Command(order).Run() != nil
		if !died {
			return killed, moved, nil
		}
		order.Settle = true
		_ = errandRole.Command(order).Run() // it may die, or not live so long
		order.Dies = 0
		killed++
		if err := audit(t, order, a, b); err != nil {
			return killed, moved, err
		}
		moved = balance(t, b)
	}
}

// audit lets a last coordinator put things in order, and looks at what that is.
func audit(t *testing.T, order errand, a, b *server) error {
	t.Helper()
	order.Settle = true
	if err := errandRole.Command(order).Run(); err != nil {
		return err
	}
	if left := prepared(t, a) + prepared(t, b); left > 0 {
		return fmt.Errorf("%d branches are still prepared", left)
	}
	if x, y := balance(t, a), balance(t, b); x+y != total {
		return fmt.Errorf("%w: %d and %d", errHalf, x, y)
	}
	return nil
}

// TestKillBusy kills a coordinator of many transfers at a time, at any moment.
func TestKillBusy(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	a, b := startServer(t, total), startServer(t, 0)
	order := errand{Dir: t.TempDir(), Servers: []string{a.process.Addr, b.process.Addr}}
	for range 5 {
		busy := order
		busy.Busy = true
		coordinator := errandRole.Start(t, busy)
		enough := 1 + testutil.N(100)
		for range enough {
			if _, err := coordinator.ReadLine(); err != nil {
				t.Fatalf("the coordinator has ended: %v", coordinator.Stop())
			}
		}
		coordinator.Kill()
		if err := audit(t, order, a, b); err != nil {
			t.Fatalf("killed after %d transfers: %v", enough, err)
		}
		t.Logf("killed after %d transfers: %d and %d", enough, balance(t, a), balance(t, b))
	}
}

// reviving is a resource whose server starts again when it was missed.
type reviving struct {
	transaction.Resource
	missed func()
}

func (r reviving) Commit(ctx context.Context, id string) error {
	err := r.Resource.Commit(ctx, id)
	if err != nil {
		r.missed()
	}
	return err
}

// TestServerKilled kills a server when it has prepared, and starts it again when it was told to
// commit in vain.
func TestServerKilled(t *testing.T) {
	a, b := startServer(t, total), startServer(t, 0)
	config := client.Config{Addr: b.process.Addr, Timeout: 200 * time.Millisecond}
	impatient, err := client.Open(config)
	for err != nil && config.Timeout < testutil.Timeout { // the timeout also limits the greeting
		config.Timeout *= 2
		impatient, err = client.Open(config)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer impatient.Close()
	missed := 0
	m := open(t, sim.NewDisk(1), transaction.On(a), reviving{transaction.On(impatient), func() {
		if missed++; missed == 2 {
			b.process.Start(t)
		}
	}})
	err = m.Commit(t.Context(),
		transaction.Branch{Resource: "a", Prepare: add(a, -30)},
		transaction.Branch{Resource: "b", Prepare: func(ctx context.Context, id string) error {
			defer b.process.Kill()
			return add(b, 30)(ctx, id)
		}})
	if err != nil || missed < 2 {
		t.Errorf("missed %d times: %v", missed, err)
	}
	if err := m.Close(); err != nil {
		t.Error(err)
	}
	if x, y := balance(t, a), balance(t, b); x != 70 || y != 30 {
		t.Errorf("the balances are %d and %d", x, y)
	}
}

// database is what a server's client and a database in the process have in common.
type database interface {
	transaction.Database
	Get(ctx context.Context, key string) (client.Item, error)
	Prepare(ctx context.Context, id string, keys []string, f func(*client.Tx) error) error
}

// add returns the part of a transaction that changes the account of a database.
func add(db database, amount int) func(context.Context, string) error {
	return func(ctx context.Context, id string) error {
		return db.Prepare(ctx, id, []string{"account"}, func(tx *client.Tx) error {
			item, err := tx.Get("account")
			if err != nil {
				return err
			}
			balance, err := strconv.Atoi(string(item.Value))
			if err != nil {
				return err
			}
			return tx.Set("account", strconv.AppendInt(nil, int64(balance+amount), 10))
		})
	}
}

// openDatabase opens a database in this process whose account has this balance.
func openDatabase(t *testing.T, balance int) *weensydb.DB {
	t.Helper()
	db := dbtest.Open(t, weensydb.Config{
		Dir: t.TempDir(), Memory: 32 << 20, MaxItemSize: 256 << 10, SegmentSize: 1 << 20, Logger: slog.New(slog.DiscardHandler),
	})
	check(t, db.Set(t.Context(), "account", strconv.AppendInt(nil, int64(balance), 10)))
	return db
}

func prepared(t *testing.T, db database) int {
	t.Helper()
	all, err := db.Prepared(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return len(all)
}

func balance(t *testing.T, db database) int {
	t.Helper()
	item, err := db.Get(t.Context(), "account")
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(string(item.Value))
	if err != nil {
		t.Fatal(err)
	}
	return n
}
