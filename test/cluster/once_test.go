//go:build linux

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
)

// TestExactlyOnce counts with the Go client while leaders are killed and partitioned. No call may fail.
func TestExactlyOnce(t *testing.T) {
	t.Parallel()
	testutil.Seed(t)
	total, rounds := int64(testutil.Size(600, 10_000, 10_000)), int64(testutil.Size(2, 5, 20))
	network := newNetwork()
	b := startTestbed(t, shortTimeout(), func(n *node) { network.attach(t, n) })
	db, err := client.Open(client.Config{Addr: b.addresses(), Timeout: 2 * testutil.Timeout, ExactlyOnce: true})
	check(t, err)
	defer db.Close()

	var finished, updates atomic.Int64
	var results sync.Map
	ctx, permits, l := context.Background(), make(chan struct{}, total), &load{bed: b}
	defer l.stop()
	check(t, db.Add(ctx, "incremented", []byte("0")))
	for range callers {
		l.repeat(time.Microsecond, func(*rand.Rand) (bool, error) {
			select {
			case <-permits:
			case <-time.After(100 * time.Millisecond):
				return false, nil
			}
			defer finished.Add(1)
			n, err := db.Increment(ctx, "incremented", 1)
			if _, seen := results.LoadOrStore(n, true); err == nil && seen {
				err = fmt.Errorf("two increments have returned %d", n)
			}
			return true, err
		})
	}
	for range 2 { // so that they conflict
		l.repeat(10*time.Millisecond, func(*rand.Rand) (bool, error) {
			updates.Add(1)
			return true, db.Update(ctx, []string{"updated"}, func(tx *client.Tx) error {
				item, _ := tx.Get("updated") // missing counts as 0
				n, _ := strconv.Atoi(string(item.Value))
				return tx.Set("updated", fmt.Append(nil, n+1))
			})
		})
	}
	reach := func(n int64) {
		for before := finished.Load(); before < n; before = finished.Load() { // only a standstill times out
			if b.await("an increment", func() bool { return finished.Load() > before || t.Failed() }); t.Failed() {
				t.FailNow()
			}
		}
	}
	for round, share := int64(0), total/rounds; round < rounds; round++ {
		leader := b.settle()
		for range share {
			permits <- struct{}{}
		}
		reach(round*share + 1)
		b.logf("%s fails after %d increments", leader.name, finished.Load())
		if round%5 == 1 {
			network.cut(b.linksOf(leader)...)
			reach((round + 1) * share)
			network.heal(false)
		} else {
			leader.kill()
			reach((round + 1) * share)
			leader.start()
		}
	}
	l.stop()
	for key, want := range map[string]int64{"incremented": total, "updated": updates.Load()} {
		if item, err := db.Get(ctx, key); err != nil || string(item.Value) != fmt.Sprint(want) {
			t.Errorf("%s is %q (%v), want %d", key, item.Value, err, want)
		}
	}
}
