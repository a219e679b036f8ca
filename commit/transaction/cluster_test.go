package transaction_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/commit/transaction"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// TestSuccessorAcrossFailover stops two managers, one before its decision and one after it,
// and then the leader of the store. A third manager finishes both transactions.
func TestSuccessorAcrossFailover(t *testing.T) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 256 << 10
		c.Start(3)
		open := func(addr string) *client.Client {
			return dbtest.Connect(t, client.Config{Addr: addr, Timeout: testutil.Timeout})
		}
		participant := func() *client.Client {
			m := c.NewCluster(t).Add()
			m.StartSingle()
			return open(m.Config.Memcache[0])
		}
		s := shop{t, participant(), participant(), open(c.MemcacheAddrs())}

		var stopped, managers sync.WaitGroup
		defer managers.Wait()
		wake := make(chan struct{})
		defer close(wake)
		for key, want := range map[string]struct {
			stopAt string
			err    error
		}{"undecided": {"after prepare b", transaction.ErrAborted}, "decided": {"before commit", nil}} {
			stopped.Add(1)
			arrive := sync.OnceFunc(stopped.Done)
			stop := func(step string) error {
				if step == want.stopAt {
					arrive()
					<-wake
				}
				return nil
			}
			m := s.manager("p/", time.Hour, time.Hour, stop)
			managers.Go(func() {
				defer arrive()
				if err := s.count(m, key, stop); !errors.Is(err, want.err) {
					t.Errorf("%s: Commit returned %v, want %v", key, err, want.err)
				}
			})
		}
		stopped.Wait()
		s.expireDeadlines("p/")

		// The successor's first write to the store meets a leader that is stopping.
		leader, stopping := c.Leader(), make(chan struct{})
		begin := sync.OnceFunc(func() { close(stopping) })
		successor := s.manager("p/", time.Hour, 10*time.Millisecond, func(step string) error {
			if step == "after read" {
				begin()
			}
			return nil
		})
		<-stopping
		leader.Stop()
		if undecided, decided := s.settled("undecided"), s.settled("decided"); undecided != 0 || decided != 1 {
			t.Errorf("the counts are %d and %d, want 0 and 1", undecided, decided)
		}
		check(t, s.count(successor, "next", nil))
	})
}
