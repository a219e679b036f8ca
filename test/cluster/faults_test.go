//go:build linux

package cluster

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"weensydb/internal/testutil"
)

var faults = []fault{
	{"SIGKILL of the leader", func(n *nemesis, leader, _ *node) { n.crash(leader) }},
	{"SIGKILL of a follower", func(n *nemesis, _, follower *node) { n.crash(follower) }},
	{"SIGKILL of all nodes", func(n *nemesis, _, _ *node) { n.crash(n.nodes...) }},
	{"SIGKILL of the leader and its successor", (*nemesis).killTwoLeaders},
	{"SIGSTOP of the leader", (*nemesis).pauseLeader},
	{"SIGSTOP and partition of an idle leader", (*nemesis).pauseIdleLeader},
	{"SIGTERM of the leader", func(n *nemesis, leader, _ *node) {
		leader.stop()
		leader.start()
	}},
	{"transfer", (*nemesis).transfer},
	{"partition of a follower", func(n *nemesis, _, follower *node) {
		n.partition(func() { n.awaitUnready(follower) }, n.linksOf(follower)...)
	}},
	{"partition of the leader", func(n *nemesis, leader, _ *node) { n.depose(leader, n.linksOf(leader)) }},
	{"one-way partition from the leader", func(n *nemesis, leader, _ *node) { n.depose(leader, n.linksFrom(leader)) }},
	{"one-way partition to the leader", func(n *nemesis, leader, _ *node) { n.depose(leader, n.linksTo(leader)) }},
	{"partition between the leader and a follower", func(n *nemesis, leader, follower *node) {
		n.partition(func() { n.linger(); n.linger() }, link{leader, follower}, link{follower, leader})
	}},
	{"follower that needs a snapshot", (*nemesis).outrunFollower},
	{"corrupt log", (*nemesis).corruptLog},
	{"corrupt snapshot", (*nemesis).corruptSnapshot},
}

// linger lets a fault last for up to two election timeouts.
func (n *nemesis) linger() { time.Sleep(time.Duration(n.rng.Int64N(int64(2 * n.timeout)))) }

func (n *nemesis) crash(nodes ...*node) {
	for _, node := range nodes {
		node.signal(syscall.SIGKILL)
	}
	for _, node := range nodes {
		node.wait()
	}
	n.linger()
	for _, node := range nodes {
		node.start()
	}
}

// killTwoLeaders makes the first leader, with its stale log, part of the only quorum.
func (n *nemesis) killTwoLeaders(leader, _ *node) {
	leader.kill()
	successor := n.leaderAmong(n.others(leader))
	successor.kill()
	leader.start()
	n.leaderAmong(n.others(successor))
	successor.start()
}

// outdate overwrites a key through the other nodes while disable keeps the leader from knowing. It
// then sends reads to the old leader, and calls resume before it waits for their replies.
func (n *nemesis) outdate(leader *node, disable, resume func()) {
	g, elsewhere := n.items.private(), n.load.session(n.others(leader)...)
	defer elsewhere.close()
	readers := []*session{n.load.session(leader), n.load.session(leader)}
	for _, s := range readers {
		defer s.close()
		check(n.t, g.complete(s, g.set(0)))
	}
	disable()
	n.leaderAmong(n.others(leader))
	check(n.t, g.complete(elsewhere, g.set(0), g.set(1)))
	hit, miss := g.send(readers[0], g.get(0)), g.send(readers[1], g.get(1))
	resume()
	for _, receive := range []func() (bool, error){hit, miss} {
		_, err := receive()
		check(n.t, err)
	}
}

// pauseLeader also queues a snapshot request, which races with the deposition and must not block
// the rebuild.
func (n *nemesis) pauseLeader(leader, _ *node) {
	s := n.load.session(leader)
	defer s.close()
	s.ask("role\r\n", "ROLE ") // only to connect
	n.outdate(leader, func() { leader.signal(syscall.SIGSTOP) }, func() {
		s.send("snapshot\r\n")
		leader.signal(syscall.SIGCONT)
	})
	n.settle()
}

// pauseIdleLeader is the best chance of a stale read: no uncommitted write holds up the reads, and
// no message tells the leader that it was deposed.
func (n *nemesis) pauseIdleLeader(leader, _ *node) {
	n.load.idle.Lock()
	defer n.load.idle.Unlock()
	time.Sleep(2 * shortLease) // an expiry is a write
	n.outdate(leader, func() {
		n.network.cut(n.linksOf(leader)...)
		leader.signal(syscall.SIGSTOP)
	}, func() { leader.signal(syscall.SIGCONT) })
	n.heal()
}

func (b *testbed) linksOf(node *node) []link { return append(b.linksFrom(node), b.linksTo(node)...) }

func (b *testbed) linksFrom(from *node) (links []link) {
	for _, to := range b.others(from) {
		links = append(links, link{from, to})
	}
	return links
}

func (b *testbed) linksTo(to *node) (links []link) {
	for _, from := range b.others(to) {
		links = append(links, link{from, to})
	}
	return links
}

func (n *nemesis) heal() { n.network.heal(n.rng.IntN(2) == 0) }

func (n *nemesis) partition(during func(), links ...link) {
	n.network.cut(links...)
	during()
	n.heal()
}

func (n *nemesis) awaitUnready(node *node) {
	n.await(node.name+" notices that it is cut off", func() bool { return !node.ready() })
}

// depose cuts links until the other nodes have elected a leader and accepted writes.
func (n *nemesis) depose(leader *node, links []link) {
	n.outdate(leader, func() { n.network.cut(links...) }, n.heal)
}

// transfer tries again if an unplanned election interferes.
func (n *nemesis) transfer(leader, follower *node) {
	ctx, cancel := context.WithTimeout(context.Background(), testutil.Timeout)
	defer cancel()
	n.await("a transfer succeeds", func() bool {
		_, err := n.admin(n.nodes[n.rng.IntN(len(n.nodes))]).Transfer(ctx, n.statusOf(follower).ID)
		if err != nil {
			n.logf("transfer: %v", err)
		}
		return err == nil
	})
}

const bulkSize = 256 << 10

// store retries a write until it is acknowledged.
func (n *nemesis) store(key string, value []byte) {
	n.await("a write succeeds", func() bool {
		ctx, cancel := impatient()
		defer cancel()
		return n.db.Set(ctx, key, value) == nil
	})
}

// writeBulk adds at least size bytes to the log.
func (n *nemesis) writeBulk(size int) {
	for value := bytes.Repeat([]byte("bulk"), bulkSize/4); size > 0; size -= bulkSize {
		n.store("bulk", value)
	}
	n.store("bulk", nil)
}

// outrunFollower writes more than the log keeps after a snapshot, while a follower is down.
func (n *nemesis) outrunFollower(_, follower *node) {
	follower.kill()
	n.writeBulk(memory/8 + 2*bulkSize)
	s := n.load.session(n.others(follower)...)
	defer s.close()
	var leader *node
	n.await("a snapshot", func() bool {
		leader = n.leaderAmong(n.others(follower))
		_, o, _ := s.ask("snapshot\r\n", "SNAPSHOT ")
		return o == answered
	})
	term := leader.metric("term")
	follower.start()
	n.settle()
	// Another leader may still have the entries.
	if s := n.statusOf(follower); s.SnapshotsReceived == 0 && s.Term == uint64(term) && n.statusOf(leader).ID == s.Leader {
		n.t.Errorf("%s has caught up without a snapshot", follower.name)
	}
}

// corruptLog changes a byte of an entry that later entries follow.
func (n *nemesis) corruptLog(_, follower *node) {
	n.snapshots.Lock() // a snapshot could make the entry obsolete
	defer n.snapshots.Unlock()
	marker := fmt.Appendf(nil, "marker %016x", n.rng.Uint64())
	for _, value := range [][]byte{marker, nil} {
		n.store("marker", value)
		commit := n.leaderAmong(n.nodes).metric("commit_index")
		n.await("the follower has the entry", func() bool { return follower.metric("applied_index") >= commit })
	}
	follower.stop()
	n.corrupt(follower, "*.log", func(data []byte) int { return bytes.Index(data, marker) })
}

func (n *nemesis) corruptSnapshot(_, follower *node) {
	follower.kill()
	n.corrupt(follower, "*.snap", func(data []byte) int { return n.rng.IntN(len(data)) })
}

// corrupt flips a bit in each file in which find chooses an offset. The node must refuse to run,
// and then rejoins with an empty directory.
func (n *nemesis) corrupt(node *node, pattern string, find func(data []byte) int) {
	files, err := filepath.Glob(filepath.Join(node.dir, pattern))
	check(n.t, err)
	damaged := ""
	for _, file := range files {
		data, err := os.ReadFile(file)
		check(n.t, err)
		if at := find(data); at >= 0 {
			n.logf("damaging byte %d of %d in %s", at, len(data), filepath.Base(file))
			data[at] ^= 1 << n.rng.IntN(8)
			check(n.t, os.WriteFile(file, data, 0o600))
			damaged = filepath.Base(file)
		}
	}
	if damaged == "" { // the node has received a snapshot in place of the entry
		n.logf("nothing to damage in %q", files)
		node.start()
		return
	}
	node.refuses(nil, damaged, "join the cluster again")
	check(n.t, os.RemoveAll(node.dir))
	node.start("--join", n.others(node)[n.rng.IntN(2)].advertise)
}
