//go:build integration

package memory

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/base/slot"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
)

// A topology starts the nodes of a testbed, and selects its entry.
type topology struct {
	name  string
	start func(b *testbed)
}

var topologies = []topology{
	{"single", func(b *testbed) {
		b.entry = b.add("server")
		b.entry.start()
	}},
	{"follower", func(b *testbed) {
		b.found("leader")
		b.entry = b.join("follower")
		b.join("second follower")
	}},
	{"shard", func(b *testbed) {
		first := b.found("node of shard 0")
		first.must(await(func() error { return b.admin.EnableShards(b.t.Context()) }))
		b.entry = b.join("node of shard 1", "--shard=1")
		b.shards = 2
	}},
}

// A testbed is a running database whose memory is mostly full.
type testbed struct {
	t       *testing.T
	nodes   []*node // the first leads shard 0
	entry   *node   // to which the clients connect
	healthy net.Conn
	shards  int
	admin   admin.Client // unless it is a single node
	key     string       // the file of admin.Key

	loads     int               // that have begun
	load      string            // in progress, for messages
	tags      *strings.Replacer // see expand
	positions []int             // that the last control script has asked for
}

func newTestbed(t *testing.T, topology topology) *testbed {
	b := &testbed{t: t, shards: 1, load: "the setup"}
	topology.start(b)
	b.settle()
	b.chooseTags()
	b.fill() // first, so that the shards stay balanced
	b.control(fixture())
	b.settle()
	b.connectHealthy()
	return b
}

func (b *testbed) add(name string) *node {
	n := newNode(b.t, name)
	b.nodes = append(b.nodes, n)
	return n
}

// noElections is longer than a busy machine delays a node.
const noElections = "--election-timeout=10s"

func (b *testbed) found(name string) *node {
	n := b.add(name)
	b.key = filepath.Join(n.root, "key")
	key, err := transport.CreateKey(b.key)
	testutil.Must(b.t, err)
	b.admin = admin.Client{Addr: n.peer, Key: key}
	testutil.Output(b.t, n.command("cluster", "init", "--cluster", n.peer, "--cluster-key", b.key))
	n.start("--cluster", n.peer, "--cluster-key", b.key, noElections)
	return n
}

func (b *testbed) join(name string, flags ...string) *node {
	n := b.add(name)
	n.start(append(flags, "--cluster", n.peer, "--cluster-key", b.key, noElections, "--join", b.admin.Addr)...)
	return n
}

func (b *testbed) stop() {
	for _, n := range b.nodes {
		n.stop()
	}
}

// settle waits until all nodes vote, and no slots are to be moved.
func (b *testbed) settle() {
	if len(b.nodes) == 1 {
		return
	}
	pending := func(n admin.NodeStatus) bool { return !n.Voter || !n.Ready || n.Changing }
	b.nodes[0].must(await(func() error {
		status, err := b.admin.Status(b.t.Context())
		complete := len(status.Nodes) == len(b.nodes) && !slices.ContainsFunc(status.Nodes, pending)
		if !complete || b.shards > 1 && !status.Balanced() {
			return errors.Join(err, fmt.Errorf("the cluster has not settled: %+v", status))
		}
		return nil
	}))
}

// chooseTags finds a tag for the first shard, and one for the last.
func (b *testbed) chooseTags() {
	lines, err := b.entry.ask("shards\r\n")
	b.entry.must(err)
	var owners [slot.Count]int
	for _, line := range lines {
		var first, last, shard int
		fmt.Sscanf(line, "SLOTS %d %d %d", &first, &last, &shard)
		for i := first; i <= last; i++ {
			owners[i] = shard
		}
	}
	tags := make([]string, b.shards)
	for i := range 1000 {
		tag := fmt.Sprintf("{%03d}", i)
		tags[owners[slot.Of([]byte(tag))]] = tag
	}
	own := tags[b.shards-1]
	if b.shards == 1 {
		own = ownTag
	}
	b.tags = strings.NewReplacer(farTag, tags[0], ownTag, own, memoryLimit, fmt.Sprintf("%*d", len(memoryLimit), *memoryMiB))
}

// fill stores items until each shard has only the free memory that the loads need.
func (b *testbed) fill() {
	const size, fixtureMiB, spareMiB = 30_000, 12, 17
	value := strings.Repeat("f", size) + "\r\n"
	var script []string
	for i := range (b.shards*(*memoryMiB*5/6-spareMiB) - fixtureMiB) << 20 / size {
		script = append(script, fmt.Sprintf("set filler%d 0 0 %d noreply\r\n", i, size), value)
	}
	_, err := b.nodes[0].ask(script...)
	b.nodes[0].must(err)
}

// expand replaces the placeholders that all clients share.
func (b *testbed) expand(s string) string {
	return strings.ReplaceAll(b.tags.Replace(s), loadNumber, fmt.Sprintf("%0*d", len(loadNumber), b.loads))
}

// control runs a script on the first node. No request may fail.
func (b *testbed) control(script string) {
	if script == "" {
		return
	}
	lines, err := b.nodes[0].ask(b.expand(script))
	for _, line := range lines {
		if err == nil && (strings.Contains(line, "ERROR") || strings.HasPrefix(line, "ABORTED")) {
			err = errors.New(line)
		}
	}
	if err != nil {
		b.nodes[0].must(fmt.Errorf("%s: %.40q: %w", b.load, script, err))
	}
	b.positions = numbers(lines, "POSITION ")
}

func (b *testbed) cpuTime() (sum time.Duration) {
	for _, n := range b.nodes {
		sum += n.cpuTime()
	}
	return sum
}

// saveProfiles implements -profiles.
func (b *testbed) saveProfiles(l load, allowance int) {
	for _, n := range b.nodes {
		if *profiles == "" || n.peak() <= b.bound(n, allowance) {
			continue
		}
		profile, err := n.get("/debug/pprof/heap")
		n.must(err)
		name := strings.ReplaceAll(l.rows[0].name+"."+n.name+".pprof", " ", "_")
		testutil.Must(b.t, os.WriteFile(filepath.Join(*profiles, name), profile, 0o644))
	}
}
