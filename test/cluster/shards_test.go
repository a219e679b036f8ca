//go:build integration && linux

package cluster

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// addShard returns the nodes of a new shard, once it has all of its voters and its share of the slots.
func (b *testbed) addShard(id int) (nodes []*node) {
	check(b.t, b.admin(b.nodes[0]).EnableShards(b.t.Context()))
	for i, seed := range b.nodes {
		n := newNode(b.t, fmt.Sprintf("node %d%c", id, 'A'+i), seed.key)
		n.start("--election-timeout", b.timeout.String(), "--join", seed.peer, "--shard", strconv.Itoa(id))
		b.await(n.name+" is ready", n.ready)
		nodes = append(nodes, n)
	}
	pending := func(n *node) bool { return !b.statusOf(n).Voter || b.statusOf(n).Changing }
	b.await("the new shard has its voters and its slots", func() bool {
		time.Sleep(200 * time.Millisecond) // a status takes a TLS handshake per node
		return b.refresh(b.nodes[0]) && !slices.ContainsFunc(nodes, pending) && b.status.Balanced()
	})
	return nodes
}

// fill stores up to limit items of 1,000 bytes, until one is refused. It returns their number.
func (n *node) fill(prefix string, limit int) (stored int) {
	const batch = 200
	value := strings.Repeat("v", 1000)
	for stored < limit {
		var script strings.Builder
		for i := range batch {
			fmt.Fprintf(&script, "set %s%d 0 0 %d\r\n%s\r\n", prefix, stored+i, len(value), value)
		}
		replies := n.ask(script.String())
		count := strings.Count(replies, "STORED")
		stored += count
		if strings.Contains(replies, "out of memory") {
			break
		}
		if count != batch {
			n.t.Fatalf("%s replies %q", n.name, replies)
		}
	}
	return stored
}

func TestStockClientsSurviveGrowth(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	needStockClients(t)
	b := startTestbed(t, calmTimeout)
	b.nodes[0].fill("item", 3000)
	l := startStockLoad(b)
	defer l.stop()
	l.advance()
	added := b.addShard(1)
	admin := b.admin(b.nodes[0])
	for id := range 2 {
		admin.Shard = &id
		_, err := admin.Transfer(t.Context(), 0)
		check(t, err)
		l.advance()
	}
	check(t, admin.RemoveShard(t.Context(), 1))
	for _, n := range added {
		if _, output := n.wait(); !strings.Contains(output, "removed") {
			t.Fatalf("%s has stopped for another reason", n.name)
		}
	}
	if disturbed := l.disturbed(); len(disturbed) > 0 {
		t.Errorf("%d of %d clients were disturbed:%s", len(disturbed), len(l.clients), lines(disturbed))
	}
}

// A full cluster gets a second shard, and is filled again.
func TestResidentMemory(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	b := startTestbed(t, calmTimeout)
	before := b.nodes[0].fill("first", memory)
	added := b.addShard(1)
	if more := b.nodes[0].fill("second", memory); more < before/2 {
		t.Errorf("one shard holds %d items, and a second adds only %d", before, more)
	}
	for _, n := range slices.Concat(b.nodes, added) {
		n.checkPeakMemory()
	}
}

// checkPeakMemory allows for the Go runtime and the log's buffers beside --memory, as the garbage collector's limit
// does. Like the documented bound, it excludes the program file.
func (n *node) checkPeakMemory() {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.cmd.Process.Pid))
	check(n.t, err)
	kibibytes := func(field string) (size int) {
		_, rest, _ := strings.Cut(string(status), field+":")
		fmt.Sscan(rest, &size)
		return size
	}
	peak := kibibytes("VmHWM") - kibibytes("RssFile") - kibibytes("RssShmem")
	n.t.Logf("%s: peak of %d MiB", n.name, peak>>10)
	if peak <= 0 || peak<<10 > memory+44<<20 {
		n.t.Errorf("%s has exceeded its bound", n.name)
	}
}
