package simulated

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/dsm"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// TestRegionSurvivesKilledLeaders increments two counters of a shared region in one update, through
// three attachments. No call fails, every View has equal counters, and no update is lost or repeated.
func TestRegionSurvivesKilledLeaders(t *testing.T) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const second = 32 * dsm.PageSize
		c.LogLimit = 256 << 10
		db, ctx := connectToAll(t, c.Start(3)), t.Context()
		must(t, dsm.Create(ctx, db, "counters", 2*second))
		increment := func(mem []byte) error {
			for _, at := range []int{0, second} {
				binary.LittleEndian.PutUint64(mem[at:], binary.LittleEndian.Uint64(mem[at:])+1)
			}
			return nil
		}
		counters := func(r *dsm.Region) (n uint64, err error) {
			err = r.View(ctx, func(mem []byte) error {
				n = binary.LittleEndian.Uint64(mem)
				if n != binary.LittleEndian.Uint64(mem[second:]) {
					return fmt.Errorf("the counters differ, and the first is %d", n)
				}
				return nil
			})
			return n, err
		}

		var done atomic.Uint64
		var regions []*dsm.Region
		var steps []func() error
		for range 3 {
			r, err := dsm.Attach(ctx, db, "counters", dsm.ReadWrite)
			must(t, err)
			defer r.Detach()
			regions = append(regions, r)
			steps = append(steps, func() error {
				if err := r.Update(ctx, increment); err != nil {
					return err
				}
				done.Add(1)
				_, err := counters(r)
				return err
			})
		}
		stop := keepSucceeding(t, time.Millisecond, steps...)
		defer stop()
		progress := func() {
			before := done.Load()
			testutil.Eventually(t, "more updates", func() bool { return done.Load() > before+20 || t.Failed() })
		}
		for range testutil.Size(2, 3, 20) {
			progress()
			leader := c.Leader()
			leader.Kill()
			progress()
			leader.Start()
			c.AwaitVoters(3)
		}
		stop()
		for _, r := range regions {
			must(t, r.Sync(ctx))
			if n, err := counters(r); n != done.Load() || err != nil {
				t.Errorf("the counters are %d (%v) after %d updates", n, err, done.Load())
			}
		}
	})
}
