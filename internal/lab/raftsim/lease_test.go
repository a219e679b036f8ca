package raftsim

import (
	"slices"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
)

const (
	shortLease = 50 * time.Millisecond // half the election timeout, as by default

	// Promises outlast elections, as on nodes whose election timeouts differ.
	longLease = 250 * time.Millisecond
)

// withLease keeps the clocks within the drift that leases allow.
func withLease(c Config, lease time.Duration) Config {
	if lease != 0 {
		c.lease, c.Faults.Drift = lease, 0.05
	}
	return c
}

const (
	cutAt  = 1200 * time.Millisecond // node 1 leads by then
	failAt = cutAt + 2*longLease
	moment = time.Millisecond
)

// leaseStory returns a cluster without random faults, in which node 1 leads and clients read.
func leaseStory() Config {
	c := withLease(stress(3, 0), longLease)
	c.Faults, c.Calm = sim.Model{}, failAt+2*longLease
	c.workload, c.routedWorkload = []requestKind{(*node).readFirst}, []requestKind{}
	c.commands = everywhere(cutAt/2, transferLead{1})
	return c
}

func everywhere(at time.Duration, do any) (commands []sim.Command) {
	for _, name := range []machine.NodeID{"1", "2", "3"} {
		commands = append(commands, sim.Command{After: at, Node: name, Do: do})
	}
	return commands
}

func pause(at time.Duration) sim.Fault {
	return sim.Fault{Do: sim.Pause, From: "1", At: at, For: failAt + 3*longLease/2 - at}
}

func cut(to string, at time.Duration) sim.Fault {
	return sim.Fault{Do: sim.Cut, From: "1", To: to, At: at, For: failAt + 2*longLease - at}
}

// A random search takes thousands of runs to expose some of these mutants, so their faults are scripted.
// In each story, node 2 alone sustains the lease, and the leader is then paused.
func TestLeaseRulesAndMutants(t *testing.T) {
	paused := sim.Script{cut("3", cutAt), cut("2", failAt), pause(failAt)}
	bothCurrent := sim.Script{cut("3", failAt-80*moment), cut("2", failAt), pause(failAt)} // so node 3 can win
	restarted := append(slices.Clip(paused), sim.Fault{Do: sim.Crash, From: "2", At: failAt, For: moment})
	drifting := append(slices.Clip(paused),
		sim.Fault{Do: sim.Drift, From: "1", Drift: -5}, sim.Fault{Do: sim.Drift, From: "2", Drift: 5}, sim.Fault{Do: sim.Drift, From: "3", Drift: 5})
	lateAck := sim.Script{
		cut("3", cutAt), cut("2", failAt), pause(failAt + 75*moment),
		{Do: sim.Clog, From: "2", To: "1", At: failAt - 15*moment, For: 85 * moment},
	}
	// The leader alone learns that the joint configuration is committed, and is its only new voter.
	shrinking := sim.Script{cut("2,3", failAt+moment/2), pause(failAt + 90*moment)}

	for _, story := range []struct {
		mutant string
		script sim.Script
	}{
		{"no promise", paused},
		{"no promise after a restart", restarted},
		{"no report", bothCurrent},
		{"no promise of the candidate", paused},
		{"no margin", drifting},
		{"lease from the acknowledgment", lateAck},
		{"stopped clock", paused},
		{"lease during a change", shrinking},
	} {
		c := leaseStory()
		if story.mutant == "lease during a change" {
			c.commands = append(c.commands, sim.Command{After: failAt, Node: "1", Do: removeMember{1}})
		}
		replay := func(run int) *sim.Failure {
			return sim.NewWorld(Scenario(c)).Replay(*seed+uint64(run), story.script, nil)
		}
		t.Run(story.mutant+"/product", func(t *testing.T) {
			for run := range testutil.Size(2, 2, 20) {
				if f := replay(run); f != nil {
					t.Fatal(f)
				}
			}
		})
		t.Run(story.mutant+"/mutant", func(t *testing.T) {
			mutants.Run(t, story.mutant, func() {
				for run := range 100 {
					if f := replay(run); f != nil && f.Invariant == OneLease {
						t.Logf("run %d: %s", run+1, f.Reason)
						return
					}
				}
				t.Error("no run noticed the mutant")
			})
		})
	}
}

// transferGap returns for how long a transfer under a lease stops the service.
func transferGap(t *testing.T) (gap time.Duration) {
	c := leaseStory()
	c.commands = append(c.commands, everywhere(cutAt, transferLead{2})...)
	c.observe = func(r *run) {
		ops := r.history.effective()
		first := slices.IndexFunc(ops, func(o *op) bool { return o.term == r.history.term })
		if ops[first].sent < cutAt {
			t.Fatal("leadership was not transferred")
		}
		gap = ops[first].replied - ops[first-1].replied
	}
	if f := sim.NewWorld(Scenario(c)).Replay(1, nil, nil); f != nil {
		t.Fatal(f)
	}
	return gap
}

const promptTransfer = longLease / 5

// Rule 17 is not needed for safety. Without it, the successor would wait for the promises.
func TestTransferUnderALeaseIsPrompt(t *testing.T) {
	if gap := transferGap(t); gap >= promptTransfer {
		t.Errorf("the transfer stops the service for %v", gap)
	}
}

func TestTransferUnderALeaseCatches(t *testing.T) {
	for _, name := range []string{"no promise of the leader", "lease during a transfer"} {
		t.Run(name, func(t *testing.T) {
			mutants.Run(t, name, func() {
				if gap := transferGap(t); gap < promptTransfer {
					t.Errorf("the mutant stops the service for only %v", gap)
				}
			})
		})
	}
}

// These mutants need no faults of a special kind.
func TestLeaseReadMutants(t *testing.T) {
	testutil.SoakOnly(t)
	for _, m := range []struct {
		name, invariant string
		catchingSeed    uint64
	}{
		{"no promise", Linearizable, 8},
		{"uncommitted read", Linearizable, 13},
		{"unlogged expiry", NoRevival, 407},
	} {
		t.Run(m.name, func(t *testing.T) {
			c := withLease(stress(3, 0), longLease)
			c.workload, c.routedWorkload, c.Calm = []requestKind{(*node).cache}, []requestKind{}, 2*time.Second
			c.only = m.invariant
			wantCaught(t, m.name, m.catchingSeed, c)
		})
	}
}
