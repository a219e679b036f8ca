//go:build linux

package cluster

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
)

// The last release, and its format version.
const releasedCommit, releasedFormat = "e19f093", 2

// TestRelease has the tests that need the program of the last release, which takes long to build.
func TestRelease(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	const variable = "TEST_RELEASED_PROGRAM" // for the processes of enterNamespaces
	released := os.Getenv(variable)
	if released == "" {
		released = testutil.BuildRelease(t, releasedCommit)
	}
	t.Run("upgrade", func(t *testing.T) { checkUpgrade(t, released) })

	// The release relays bytes and has one connection for Raft, so it is the mutant of these checks.
	catch := func(name, want string, run func(t *testing.T, w *namespaces) error) {
		t.Run("Catch "+name, func(t *testing.T) {
			needStockClients(t)
			if w := enterNamespaces(t, variable+"="+released); w != nil {
				if err := run(t, w); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want an error with %q", err, want)
				}
			}
		})
	}
	catch("large transaction", "deposed", func(t *testing.T, w *namespaces) error { return largeTransaction(t, w, released) })
	catch("transfer", "has disturbed", func(t *testing.T, _ *namespaces) error { return transferUnderStockLoad(t, released, 1) })
	catch("lost leader", "were disturbed", func(t *testing.T, w *namespaces) error { return loseLeadersUnderStockLoad(t, w, released, 1) })
	for _, c := range cutOffChecks {
		catch(c.name, c.relay, func(t *testing.T, w *namespaces) (err error) {
			b := startTestbed(t, shortTimeout(), func(n *node) {
				w.attach(t, n)
				n.program = released
			})
			// On a busy machine, an election can end the connections before they do harm.
			testutil.Poll(func() bool {
				err = c.run(newCutOff(b, w, 10*b.timeout))
				return err != nil && strings.Contains(err.Error(), c.relay)
			})
			return err
		})
	}
}

// checkUpgrade upgrades a cluster, rolls it back, upgrades it again and switches its format, under
// the load of TestFaults and of the released Go client.
func checkUpgrade(t *testing.T, released string) {
	program := buildReleasedClient(t, filepath.Dir(released))
	n := startNemesis(t, newNetwork(), func(n *node) { n.program = released })
	defer n.load.stop()
	old := startReleasedClient(n, program)

	var plan []fault
	for _, roll := range []struct{ name, program string }{{"upgrade", ""}, {"rollback", released}, {"second upgrade", ""}} {
		for _, i := range n.rng.Perm(len(n.nodes)) {
			plan = append(plan, fault{roll.name + " of a node", func(n *nemesis, _, _ *node) {
				n.nodes[i].stop()
				n.nodes[i].program = roll.program
				n.nodes[i].start()
			}}, fault{"transfer", (*nemesis).transfer})
		}
	}
	n.play(append(plan, []fault{
		{"switch of the format", func(n *nemesis, _, follower *node) {
			if n.status.Version != releasedFormat {
				t.Fatalf("the format has changed to %d by itself", n.status.Version)
			}
			n.await("the format is switched", func() bool {
				output, err := follower.command("cluster", "upgrade", "--cluster", follower.peer, "--cluster-key", follower.key).CombinedOutput()
				n.logf("cluster upgrade: %s (%v)", output, err)
				return n.refresh(follower) && n.status.Version == group.MaxVersion && n.status.Version > releasedFormat
			})
		}},
		{"transfer without a failed call", func(n *nemesis, leader, follower *node) {
			// The released client may fail a call after an unplanned election, or if the machine stalls.
			n.await("a transfer is the only change of leader", func() bool {
				leader = n.settle()
				term := n.statusOf(leader).Term
				n.load.advance()
				before, timeouts := old.failures.Load(), old.timeouts.Load()
				n.transfer(leader, n.others(leader)[0])
				n.load.advance()
				failures := old.failures.Load() - before
				planned := n.statusOf(n.settle()).Term == term+1 && old.timeouts.Load() == timeouts
				if planned && failures > 0 {
					t.Errorf("%d calls of the released client have failed in a transfer: %s", failures, *old.last.Load())
				}
				return planned
			})
		}},
		{"SIGKILL of the leader", func(n *nemesis, leader, _ *node) { n.crash(leader) }},
		{"refused rollback", func(n *nemesis, _, follower *node) {
			follower.stop()
			follower.program = released
			follower.refuses(nil, "version")
			follower.program = ""
			follower.start()
		}},
		{"SIGKILL of all nodes", func(n *nemesis, _, _ *node) { n.crash(n.nodes...) }},
	}...))
	t.Logf("the released client has made %d calls, of which %d have failed", old.calls.Load(), old.failures.Load())
}

// buildReleasedClient builds testdata/released_client.go in the source tree of a release.
func buildReleasedClient(t *testing.T, source string) (program string) {
	text, err := os.ReadFile("testdata/released_client.go")
	check(t, err)
	dir := filepath.Join(source, "releasedclient")
	check(t, os.MkdirAll(dir, 0o700))
	check(t, os.WriteFile(filepath.Join(dir, "main.go"), text, 0o600))
	if output, err := exec.Command("go", "build", "-C", dir, "-ldflags=-s", "-o", "client").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return filepath.Join(dir, "client")
}

type releasedClient struct {
	calls, failures atomic.Int64
	timeouts        atomic.Int64           // failures because the client has given up on a slow node
	last            atomic.Pointer[string] // the latest failure
}

// startReleasedClient adds a process for each of the program's counters to the load. A counter must
// include every acknowledged increment, and may include those that failed.
func startReleasedClient(n *nemesis, program string) *releasedClient {
	c := new(releasedClient)
	for _, key := range []string{"incremented", "updated", "prepared", "locked", "mailed", "watched"} {
		n.store(key, []byte("0"))
		cmd := exec.Command(program, n.addresses(), key)
		cmd.Stderr = n.t.Output()
		child, err := testutil.StartChild(cmd)
		check(n.t, err)
		n.t.Cleanup(child.Kill)
		child.Expect(n.t, "started")
		last, calls := 0, 0
		n.load.repeat(shortTimeout()/5, func(*rand.Rand) (bool, error) {
			calls++
			c.calls.Add(1)
			fmt.Fprintln(child.Stdin)
			line, err := child.ReadLine()
			if strings.HasPrefix(line, "error") {
				n.logf("the released client, %s: %s", key, line)
				if c.last.Store(&line); strings.Contains(line, net.ErrClosed.Error()) {
					c.timeouts.Add(1)
				}
				c.failures.Add(1)
				return false, nil
			}
			value, _ := strconv.Atoi(line) // 0 is out of range
			if err != nil || value <= last || value > calls {
				return false, fmt.Errorf("the released client has %s to %q (%v) in call %d, after %d", key, line, err, calls, last)
			}
			last = value
			return true, nil
		})
	}
	return c
}
