//go:build linux

package cluster

import (
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"weensydb/dsm"
	"weensydb/internal/testutil"
)

// TestRegionSurvivesKilledLeaders increments two counters of a shared region in one update, through
// three attachments. No call fails, every View has equal counters, and no update is lost or repeated.
func TestRegionSurvivesKilledLeaders(t *testing.T) {
	t.Parallel()
	const second = 32 * dsm.PageSize
	b, ctx := startTestbed(t, shortTimeout(), func(*node) {}), t.Context()
	db := b.client()
	check(t, dsm.Create(ctx, db, "counters", 2*second))
	increment := func(mem []byte) error {
		for _, at := range []int{0, second} {
			binary.LittleEndian.PutUint64(mem[at:], binary.LittleEndian.Uint64(mem[at:])+1)
		}
		return nil
	}
	counters := func(r *dsm.Region) (n uint64, err error) {
		err = r.View(ctx, func(mem []byte) error {
			if n = binary.LittleEndian.Uint64(mem); n != binary.LittleEndian.Uint64(mem[second:]) {
				return fmt.Errorf("the counters differ, and the first is %d", n)
			}
			return nil
		})
		return n, err
	}

	var done atomic.Uint64
	var stop atomic.Bool
	var group sync.WaitGroup
	var regions []*dsm.Region
	for range 3 {
		r, err := dsm.Attach(ctx, db, "counters", dsm.ReadWrite)
		check(t, err)
		defer r.Detach()
		regions = append(regions, r)
	}
	defer group.Wait()
	defer stop.Store(true)
	for _, r := range regions {
		group.Go(func() {
			for !stop.Load() {
				err := r.Update(ctx, increment)
				if err == nil {
					done.Add(1)
					_, err = counters(r)
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	progress := func() {
		before := done.Load()
		b.await("more updates", func() bool { return done.Load() > before+20 || t.Failed() })
	}
	for range testutil.Size(1, 3, 20) {
		progress()
		leader := b.settle()
		leader.kill()
		progress()
		leader.start()
	}
	stop.Store(true)
	group.Wait()
	for _, r := range regions {
		check(t, r.Sync(ctx))
		if n, err := counters(r); n != done.Load() || err != nil {
			t.Errorf("the counters are %d (%v) after %d updates", n, err, done.Load())
		}
	}
}
