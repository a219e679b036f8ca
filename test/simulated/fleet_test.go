package simulated

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/base/sys/network"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// A fleet has nodes with the settings that "weensydb setup" generates: each joins all, and none has Bootstrap.
type fleet struct {
	script
	starts map[*clustertest.Member]*pendingStart
}

// A pendingStart is a process that may still wait for a cluster.
type pendingStart struct {
	process *clustertest.Process
	reason  atomic.Value // a string; "" once it waits no longer
}

// runFleet runs a script with stopped, empty nodes, of which each shard has so many.
func runFleet(t *testing.T, name string, sizes []int, steps func(f *fleet)) {
	runSlowFleet(t, name, true, sizes, steps)
}

// runSlowFleet is to runFleet what runSlowScript is to runScript.
func runSlowFleet(t *testing.T, name string, sample bool, sizes []int, steps func(f *fleet)) {
	runSlowScript(t, name, sample, func(s script) {
		f := &fleet{s, map[*clustertest.Member]*pendingStart{}}
		defer func() {
			for m := range f.starts {
				f.powerOff(m)
			}
		}()
		for id, size := range sizes {
			f.addShard(id, size)
		}
		steps(f)
	})
}

// addShard adds stopped nodes, and lists them for the next start of every node.
func (f *fleet) addShard(id, size int) (added []*clustertest.Member) {
	for range size {
		m := f.Add()
		m.Shard, m.EnableShards = id, id != 0
		added = append(added, m)
	}
	for _, m := range f.Members {
		m.Join = f.addresses()
	}
	return added
}

func (f *fleet) addresses() (all []string) {
	for _, m := range f.Members {
		all = append(all, m.Peer)
	}
	return all
}

// launch starts nodes, and does not wait for them.
func (f *fleet) launch(members ...*clustertest.Member) {
	for _, m := range members {
		start := new(pendingStart)
		start.reason.Store("starting")
		m.Waiting = func(reason string) { start.reason.Store(reason) }
		start.process = m.Launch(f.Key)
		f.starts[m] = start
	}
}

// admit waits until launched nodes are members.
func (f *fleet) admit(members ...*clustertest.Member) {
	f.t.Helper()
	for _, m := range members {
		f.awaitReason(m, "")
		node, err := f.starts[m].process.Wait()
		must(f.t, err)
		m.Node = node
		delete(f.starts, m)
	}
}

// awaitReason waits until the reason of a launched node has a text. "" stands for the end of its wait.
func (f *fleet) awaitReason(m *clustertest.Member, text string) {
	f.t.Helper()
	testutil.Retry(f.t, func() error {
		reason := f.starts[m].reason.Load().(string)
		if !strings.Contains(reason, text) || text == "" && reason != "" {
			return fmt.Errorf("%s is %q, want %q", m.Peer, reason, text)
		}
		return nil
	})
}

func (f *fleet) powerOff(members ...*clustertest.Member) {
	for _, m := range members {
		m.PowerOff()
		if start := f.starts[m]; start != nil {
			if node, err := start.process.Wait(); err == nil {
				node.Abandon()
			}
			delete(f.starts, m)
		}
	}
}

// wantNoCluster checks that launched nodes still wait after some time, and accept no client.
func (f *fleet) wantNoCluster(members ...*clustertest.Member) {
	f.t.Helper()
	time.Sleep(4 * time.Second) // virtual; a founding takes about one
	for _, m := range members {
		if f.starts[m].reason.Load() == "" {
			f.t.Fatalf("%s has entered a cluster, or has stopped", m.Peer)
		}
		if conn, err := network.Default.Dial(f.t.Context(), m.Config.Memcache[0]); err == nil {
			conn.Close()
			f.t.Fatalf("%s accepts clients", m.Peer)
		}
	}
}

// A creation is a run of "weensydb cluster create".
type creation struct {
	t         *testing.T
	interrupt context.CancelFunc
	running   sync.WaitGroup
	reasons   atomic.Value // a string

	status admin.Status
	err    error
}

// beginCreation gives the command the address of one node.
func (f *fleet) beginCreation(via *clustertest.Member, timeout time.Duration) *creation {
	ctx, cancel := context.WithTimeout(f.t.Context(), timeout)
	c := &creation{t: f.t, interrupt: cancel}
	c.reasons.Store("")
	command := admin.Creation{Nodes: []string{via.Peer}, Key: f.Key}
	command.Waiting = func(reasons []string) { c.reasons.Store(strings.Join(reasons, "\n")) }
	c.running.Go(func() {
		defer cancel()
		if c.err = command.Found(ctx); c.err == nil {
			c.status, c.err = command.Await(ctx)
		}
	})
	f.t.Cleanup(c.running.Wait)
	return c
}

func (c *creation) awaitReason(text string) {
	c.t.Helper()
	testutil.Retry(c.t, func() error {
		if reasons := c.reasons.Load().(string); !strings.Contains(reasons, text) {
			return fmt.Errorf("the command is %q, want %q", reasons, text)
		}
		return nil
	})
}

// wantError waits for the command's end, and checks that its error has all the texts.
func (c *creation) wantError(texts ...string) {
	c.t.Helper()
	c.running.Wait()
	for _, text := range texts {
		if c.err == nil || !strings.Contains(c.err.Error(), text) {
			c.t.Fatalf("the command ends with %v, want %q", c.err, text)
		}
	}
}

// finish waits for the command's success, and checks that all nodes then serve one database.
func (f *fleet) finish(c *creation) admin.Status {
	f.t.Helper()
	c.running.Wait()
	must(f.t, c.err)
	if len(c.status.Nodes) != len(f.Members) || len(c.status.Shards) > 0 && !c.status.Balanced() {
		f.t.Fatalf("the command has returned too early: %+v", c.status)
	}
	f.admit(f.Members...)
	for _, m := range f.Members {
		if reason := m.Unfit(); reason != "" {
			f.t.Fatalf("%s is not ready: %s", m.Peer, reason)
		}
	}
	f.wantOneDatabase()
	return c.status
}

func (f *fleet) wantOneDatabase() {
	f.t.Helper()
	f.fill(f.Members[0], "key", 8, 1)
	for _, m := range f.Members {
		f.ask(m, "get key0 key1 key2 key3 key4 key5 key6 key7\n", "VALUE", 8)
	}
}

// create runs the command for nodes that have been launched.
func (f *fleet) create() admin.Status {
	f.t.Helper()
	return f.finish(f.beginCreation(f.Members[0], time.Minute))
}
