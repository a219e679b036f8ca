package main

import (
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// TestCluster kills the leader of three simulated nodes while links are written, and again while they are listed.
// It uses the project's internal packages, so leave this file out when you copy the example.
func TestCluster(t *testing.T) {
	testutil.SoakOnly(t) // see TestEmbedded
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		db, err := client.Open(client.Config{Addr: c.MemcacheAddrs()})
		testutil.Must(t, err)
		defer db.Close()

		testService(t, db, func(work func(halfway func())) {
			halfway, done := make(chan struct{}), make(chan struct{})
			go func() {
				defer close(done)
				work(func() { close(halfway) })
			}()
			select {
			case <-halfway:
			case <-done:
				t.Fatal("the work ended before the leader was killed")
			}
			time.Sleep(100 * time.Microsecond) // the next request is on its way
			leader := c.Leader()
			leader.Kill()
			select {
			case <-done:
				t.Error("the work ended before the leader was killed")
			default:
				<-done
			}
			leader.Start()
			c.AwaitVoters(3)
		})
	})
}
