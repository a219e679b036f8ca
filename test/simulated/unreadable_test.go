package simulated

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// TestUnreadableEntryIsNotRetried lets the log fail while a follower applies it, and while the follower's loop gets
// no CPU time. The failure of the job must stop the node, since the loop cannot.
func TestUnreadableEntryIsNotRetried(t *testing.T) {
	runScript(t, "starved follower", func(s script) {
		follower := s.Start(3).Follower()
		s.fill(s.Leader(), "key", 20, 100)
		s.awaitApplied(follower)
		follower.Stop()
		const loadTime = 10 * time.Second
		started := s.startSlowly(follower, loadTime)
		time.Sleep(loadTime / 2)

		const giveUp = 100 // ends a busy loop, in which virtual time would stand still
		var refused atomic.Int64
		follower.SetDiskFault(func(op, name string) error {
			if op != "read" || strings.Contains(name, "snap") || refused.Load() == giveUp {
				return nil
			}
			refused.Add(1)
			return syscall.EIO
		})
		follower.Host.Starve(loadTime)
		started()
		<-follower.Node.Failed()
		if err := follower.Node.Err(); !strings.Contains(err.Error(), "cannot read entry") {
			s.t.Errorf("the node has stopped with %q", err)
		}
		if refused.Load() == giveUp {
			s.t.Errorf("the node has repeated a failed read %d times", giveUp)
		}
		follower.Kill()
	})
}
