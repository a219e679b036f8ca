//go:build integration

package memory

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

var (
	memoryMiB  = flag.Int("memory", 64, "the --memory of every node, in MiB")
	clients    = flag.Int("clients", testutil.Pick(120, 200), "the number of clients of each row")
	hold       = flag.Duration("hold", testutil.Pick(200*time.Millisecond, 400*time.Millisecond), "how long a load may keep the nodes busy")
	separately = flag.Bool("separately", os.Getenv("TEST_LONG") != "", "run one row at a time")
	program    = flag.String("program", os.Args[0], "the server to test")
	profiles   = flag.String("profiles", "", "a directory for the heap profiles of nodes that exceed their bound")
)

// What a node may use beyond --memory, in bytes. The manual allows more for HTTP, whose headers can
// be larger than these.
const (
	fixedAllowance    = 64 << 20
	perConnection     = 4 << 10
	perHTTPConnection = 64 << 10 // with its call
	perHTTP2Stream    = 192 << 10
)

func TestMain(m *testing.M) {
	flag.Set("test.parallel", "6") // one for each testbed; -parallel overrides this
	clitest.Main(m, cli.Main, cli.Run)
}

func TestText(t *testing.T) { runTable(t, textLoads()) }
func TestHTTP(t *testing.T) { runTable(t, httpLoads()) }

func skipUnderRace(t *testing.T) {
	if testing.Short() {
		t.Skip("-short is for the race detector, which multiplies the memory of a node")
	}
}

// runTable runs loads against each topology. Select a row with -run /TOPOLOGY/ROW.
func runTable(t *testing.T, loads []load) {
	skipUnderRace(t)
	t.Parallel()
	for _, topology := range topologies {
		t.Run(topology.name, func(t *testing.T) {
			if topology.name != "single" {
				testutil.SoakOnly(t)
			}
			t.Parallel()
			var b *testbed
			for _, l := range selected(t, loads) {
				if b == nil {
					b = newTestbed(t, topology)
				}
				if !b.run(l) { // the excess would be blamed on the next load too
					b.stop()
					b = nil
				}
			}
		})
	}
}

// selected returns the loads with the rows that -run selects.
func selected(t *testing.T, loads []load) (some []load) {
	for _, l := range loads {
		var rows []row
		for _, r := range l.rows {
			t.Run(r.name, func(*testing.T) { rows = append(rows, r) })
		}
		l.rows = rows
		if *separately {
			some = append(some, l.split()...)
		} else if len(rows) > 0 {
			some = append(some, l)
		}
	}
	return some
}

// run applies a load, and reports whether all checks have passed.
func (b *testbed) run(l load) (passed bool) {
	began := time.Now()
	b.loads++
	b.load = l.String()
	var errs []error
	b.control(l.before)
	for _, r := range l.rows {
		errs = append(errs, b.probe(r))
	}
	for _, n := range b.nodes {
		n.resetPeak(b.bound(n, 0))
	}

	c := b.startCrowd(l)
	b.awaitRest()
	if l.during != "" {
		b.control(l.during)
		b.awaitRest()
	}
	errs = append(errs, b.serveHealthy())
	b.saveProfiles(l, c.allowance)
	c.stop()

	b.control(l.after)
	var peaks []string
	for _, n := range b.nodes {
		errs = append(errs, n.awaitIdle())
		peak, bound := n.peak(), b.bound(n, c.allowance)
		if peak > bound {
			errs = append(errs, fmt.Errorf("the %s has used %d MiB, and its bound is %d MiB", n.name, peak>>20, bound>>20))
		}
		peaks = append(peaks, fmt.Sprintf("%s %d of %d MiB", n.name, peak>>20, bound>>20))
	}
	b.control(l.after) // for the requests that were executed since
	b.t.Logf("%.40s: %s; %v", l, strings.Join(peaks, ", "), time.Since(began).Round(time.Millisecond))

	err := errors.Join(errs...)
	if err != nil {
		b.t.Errorf("%s: %v", l, err)
	}
	return err == nil
}

// bound returns how much memory n may use while the clients of the entry node have an allowance.
func (b *testbed) bound(n *node, allowance int) int {
	if n != b.entry {
		allowance = 0
	}
	return *memoryMiB<<20 + fixedAllowance + allowance
}

// awaitRest waits until the nodes have done what they can for the load, or for -hold if slow
// clients keep them busy. Returning early can hide a fault, but cannot fail the test.
func (b *testbed) awaitRest() {
	const interval, restingShare = 25 * time.Millisecond, 20
	for began := time.Now(); time.Since(began) < *hold; {
		before := b.cpuTime()
		time.Sleep(interval)
		if b.cpuTime()-before < interval/restingShare {
			return
		}
	}
}
