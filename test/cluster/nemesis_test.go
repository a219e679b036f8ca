//go:build linux

package cluster

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

var faultsFlag = flag.Int("faults", 0, "inject at least this many faults in TestFaults, and a fraction of that in other tests, instead of one of each kind")

// A nemesis injects faults into a cluster under load.
type nemesis struct {
	*testbed
	network cutter
	load    *load
	rng     *rand.Rand
	db      *client.Client // for its own requests

	items   items
	locks   locks
	tasks   tasks
	letters letters

	snapshots sync.Mutex // held to keep the workload from asking for snapshots
}

// A cutter is a network that can be partitioned: one of proxies, or one of namespaces.
type cutter interface {
	attach(t *testing.T, n *node) // before the node's first start
	cut(links ...link)
	heal(drop bool)
}

// A fault disturbs a healthy cluster, and then removes the cause.
type fault struct {
	name   string
	inject func(n *nemesis, leader, follower *node)
}

// plainFaults are the kinds that a plain go test injects.
var plainFaults = []string{
	"SIGKILL of the leader", "SIGSTOP of the leader", "partition of the leader", "follower that needs a snapshot", "corrupt log",
	"full disk on the leader", "loss of packets to the leader",
}

func TestFaults(t *testing.T) {
	t.Parallel()
	if *faultsFlag <= 0 {
		startNemesis(t, newNetwork(), func(*node) {}).run(faults, 0)
		return
	}
	for i := range 2 { // most of the time goes into waiting
		t.Run(fmt.Sprint("cluster", i+1), func(t *testing.T) {
			t.Parallel()
			startNemesis(t, newNetwork(), func(*node) {}).run(faults, (*faultsFlag+1)/2)
		})
	}
}

func startNemesis(t *testing.T, network cutter, prepare func(*node)) *nemesis {
	testutil.Seed(t)
	n := &nemesis{network: network, rng: newRand()}
	n.testbed = startTestbed(t, shortTimeout(), func(node *node) {
		n.network.attach(t, node)
		prepare(node)
	})
	t.Logf("election timeout %v", n.timeout)
	n.db, n.tasks.db, n.locks.began = n.client(), n.client(), time.Now()
	first, second := n.client(), n.client()

	pause := 40 * time.Millisecond
	if *faultsFlag > 0 {
		pause = 10 * time.Millisecond
	}
	l := &load{bed: n.testbed}
	for _, node := range n.nodes {
		l.repeat(pause/2, n.items.overText(l.session(node)))
	}
	l.repeat(pause, n.items.overClient(first))
	l.repeat(pause, n.items.overClient(second))
	l.repeat(2*pause, n.locks.overText(l.session(n.nodes...)))
	l.repeat(2*pause, n.locks.overText(l.session(n.nodes...)))
	l.repeat(2*pause, n.locks.overClient(first))
	l.repeat(2*pause, n.tasks.send)
	l.repeat(pause, n.tasks.work)
	l.repeat(pause, n.tasks.work)
	l.repeat(2*pause, n.letters.send(l.session(n.nodes...)))
	l.repeat(pause, n.letters.receive(l.session(n.nodes...)))
	s := l.session(n.nodes...)
	l.repeat(50*time.Millisecond, func(rng *rand.Rand) (bool, error) {
		if rng.IntN(20) == 0 && n.snapshots.TryLock() {
			defer n.snapshots.Unlock()
			s.ask("snapshot\r\n", "SNAPSHOT ") // it fails when the leader changes or its disk is full
		}
		return true, nil
	})
	n.load = l
	return n
}

// run injects at least count faults, or else each kind once, in random order, and then checks everything.
func (n *nemesis) run(kinds []fault, count int) {
	defer n.load.stop()
	plan := clitest.Sample(kinds)
	if testutil.Plain() {
		plan = slices.DeleteFunc(slices.Clone(kinds), func(f fault) bool { return !slices.Contains(plainFaults, f.name) })
	}
	if len(plan) == 0 {
		n.t.Fatal("no fault is selected")
	}
	if count > 0 {
		for plan = nil; len(plan) < count; {
			plan = append(plan, kinds...)
		}
	}
	n.rng.Shuffle(len(plan), func(i, j int) { plan[i], plan[j] = plan[j], plan[i] })
	n.play(plan)
}

// play injects faults in the given order, and then checks everything.
func (n *nemesis) play(plan []fault) {
	defer n.load.stop()
	began, counts := time.Now(), map[string]int{}
	n.load.advance()
	for _, f := range plan {
		leader := n.settle()
		follower := n.others(leader)[n.rng.IntN(2)]
		n.logf("%s; leader: %s, follower: %s", f.name, leader.name, follower.name)
		f.inject(n, leader, follower)
		counts[f.name]++
		n.load.advance()
	}
	n.settle()
	n.load.stop()
	n.verify()

	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(&text, "\n%4d %s", counts[name], name)
	}
	o := &n.items.outcomes
	n.t.Logf("%d faults in %v; requests for items: %d answered, %d refused, %d abandoned, %d unknown; %d lock events, %d tasks, %d letters%s",
		len(plan), time.Since(began).Round(time.Second), o[answered].Load(), o[refused].Load(), o[abandoned].Load(), o[unknown].Load(),
		len(n.locks.events), len(n.tasks.sent), n.letters.sent, &text)
}

func (n *nemesis) verify() {
	s := n.load.session(n.nodes...)
	for _, err := range []error{n.items.verify(s), n.locks.verify(s), n.tasks.verify(), n.letters.verify(s)} {
		if err != nil {
			n.t.Error(err)
		}
	}
	if left, err := n.db.Prepared(context.Background()); err != nil || len(left) > 0 {
		n.t.Errorf("prepared transactions are left: %v, %v", left, err)
	}
	s.close()
	n.compareReplicas()
}
