package replica

import (
	"testing"
	"time"
)

// Package simulation checks that leases are safe. A cluster that does not use them should not notice them.
func TestRestartedVoterDelaysNoLeader(t *testing.T) {
	const lease = timeout / 2
	for restarted := range 3 {
		n := newNetwork(t, 3)
		n.pace = time.Millisecond
		old := n.leader(nil)
		next := n.others(old)[0]
		for _, x := range n.nodes {
			x.config.Lease = lease
		}
		n.nodes[restarted].extendPromise()
		n.check(n.ask(old, Request{Kind: Transfer, ID: next.config.ID}).Err)
		elected := n.now
		n.until("the successor serves", func() bool { return next.Status().Serving })
		if waited := n.now - elected; waited > lease/10 {
			t.Errorf("after a restart of node %d, the successor waits %v", restarted+1, waited)
		}
	}
}
