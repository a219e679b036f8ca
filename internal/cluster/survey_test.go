package cluster_test

import (
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil/clustertest"
)

// A node that stops cancels its questions to the others. It must not report them as unreachable for that reason.
func TestStoppingNodeAbandonsItsSurvey(t *testing.T) {
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		asked := c.Start(3).Follower()
		for _, m := range c.Members {
			if m != asked {
				m.PowerOff() // so that the survey lasts
			}
		}
		result := make(chan error)
		go func() {
			_, err := asked.Admin().Status(t.Context())
			result <- err
		}()
		time.Sleep(100 * time.Millisecond) // of virtual time
		asked.Stop()
		if err := <-result; err == nil || !strings.Contains(err.Error(), "the node is stopping") {
			t.Errorf("the status has the error %v", err)
		}
	})
}
