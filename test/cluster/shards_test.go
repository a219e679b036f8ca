//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/cluster"
	"weensydb/internal/testutil"
)

// A shardbed is a testbed, which is shard 0, and the processes of two more shards.
type shardbed struct {
	*testbed
	shards  [3][]*node // nil for one that does not run
	prepare func(*node)
}

func startShardbed(t *testing.T, timeout time.Duration, prepare func(*node)) *shardbed {
	b := &shardbed{testbed: startTestbed(t, timeout, prepare), prepare: prepare}
	b.shards[0] = b.nodes
	b.await("shards are enabled", func() bool { return b.admin(b.nodes[0]).EnableShards(t.Context()) == nil })
	return b
}

// add returns when a shard has all of its voters. memcache are the addresses of its nodes, if any.
func (b *shardbed) add(id int, memcache ...string) {
	for i := range 3 {
		n := newNode(b.t, fmt.Sprintf("node %d%c", id, 'A'+i), b.nodes[0].key)
		if n.flags = []string{"--election-timeout", b.timeout.String(), "--join", b.nodes[i].advertise, "--shard", strconv.Itoa(id)}; memcache != nil {
			n.memcache = memcache[i]
		}
		b.prepare(n)
		n.start()
		b.shards[id] = append(b.shards[id], n)
	}
	b.await("the new shard has its voters", func() bool {
		return b.refresh(b.nodes[0]) && !slices.ContainsFunc(b.shards[id], func(n *node) bool { return !b.statusOf(n).Voter || b.statusOf(n).Changing })
	})
}

// slots returns how many a shard had at the last refresh, or -1 if it was not listed.
func (b *shardbed) slots(id int) int {
	if i := slices.IndexFunc(b.status.Shards, func(s cluster.ShardStatus) bool { return s.ID == id }); i >= 0 {
		return b.status.Shards[i].Slots
	}
	return -1
}

func (b *shardbed) balanced() bool {
	return b.refresh(b.nodes[0]) && b.status.Balance != nil && !*b.status.Moving && b.status.Balance.Problem == "" && b.slots(1) != 0 && b.slots(2) != 0
}

// awaitBalance has a time limit for each move.
func (b *shardbed) awaitBalance() {
	for !b.balanced() {
		before := [...]int{b.slots(1), b.slots(2)}
		b.await("slots move", func() bool { return b.balanced() || before != [...]int{b.slots(1), b.slots(2)} })
	}
}

func (b *shardbed) remove(id int) {
	b.await("the removal begins", func() bool {
		err := b.admin(b.nodes[0]).RemoveShard(b.t.Context(), id)
		if err != nil {
			b.logf("%v", err)
		}
		return err == nil
	})
}

// awaitRemoval expects the nodes of shards 1 and 2 to stop by themselves.
func (b *shardbed) awaitRemoval() {
	b.awaitBalance()
	for _, n := range slices.Concat(b.shards[1:]...) {
		if _, output := n.wait(); !strings.Contains(output, "removed") {
			b.t.Fatalf("%s has stopped for another reason", n.name)
		}
	}
	b.shards[1], b.shards[2] = nil, nil
}

// fill stores items of 1,000 bytes from a number on, until one is refused or it reaches limit. It returns the
// number of the first that is missing.
func (b *shardbed) fill(first, limit int) int {
	s, value := &session{nodes: b.nodes, patience: testutil.Timeout}, strings.Repeat("v", 1000)
	defer s.close()
	for first < limit {
		var request strings.Builder
		for i := first; i < min(first+200, limit); i++ {
			fmt.Fprintf(&request, "set item%d 0 0 %d\r\n%s\r\n", i, len(value), value)
		}
		lines, _, _, err := insist(s, request.String()+"mn\r\n", "MN")
		if first += len(lines) - 1; err != nil && strings.Contains(err.Error(), "out of memory") {
			break
		}
		check(b.t, err)
	}
	return first
}

// disturb injects one fault, and returns its name. A node of an emptied shard may stop at any time.
func (b *shardbed) disturb(w *network, rng *rand.Rand) string {
	id := rng.IntN(len(b.shards))
	if b.shards[id] == nil || b.slots(id) < 0 {
		id = 0
	}
	victims, whom := b.shards[id], "a whole shard"
	if n := rng.IntN(6); n > 0 {
		i := max(0, slices.IndexFunc(victims, func(v *node) bool { return v.leads() == (n > 1) }))
		victims, whom = victims[i:i+1], map[bool]string{true: "a leader", false: "a follower"}[n > 1]
	}
	kind := [...]string{"SIGKILL", "SIGSTOP", "partition"}[rng.IntN(3)]
	b.logf("%s of %s: %s", kind, whom, victims[0].name)
	for _, v := range victims {
		switch kind {
		case "SIGKILL":
			v.cmd.Process.Kill()
			v.wait()
			defer v.start()
		case "SIGSTOP":
			v.cmd.Process.Signal(syscall.SIGSTOP)
			defer v.cmd.Process.Signal(syscall.SIGCONT)
		default:
			for _, other := range slices.Concat(b.shards[:]...) {
				if !slices.Contains(victims, other) {
					w.cut(link{v, other}, link{other, v})
				}
			}
			defer w.heal(rng.IntN(2) == 0)
		}
	}
	time.Sleep(b.timeout + time.Duration(rng.Int64N(int64(2*b.timeout))))
	return kind + " of " + whom
}

func TestShardsUnderFaults(t *testing.T) {
	t.Parallel()
	testutil.Seed(t)
	w, rng := newNetwork(), newRand()
	b := startShardbed(t, 300*time.Millisecond+shortTimeout(), func(n *node) { w.attach(t, n) })
	filled := b.fill(0, 1500+min(*faultsFlag, 50)*200)
	fronts, addresses := slices.Clone(b.nodes), []string{} // the clients use the nodes of all shards, while those run
	for i := range 6 {
		addresses = append(addresses, testutil.ReserveAddr(t))
		fronts = append(fronts, &node{t: t, memcache: addresses[i]})
	}
	l, registers, db := &load{bed: b.testbed}, &items{sharded: true}, b.client()
	defer l.stop()
	bank := openBank(b.testbed, l.session(b.nodes...))
	copier := startCopier(b.testbed)
	for id := range b.shards {
		nodes := append(fronts[3*id:3*id+3:3*id+3], b.nodes[id])
		l.repeat(15*time.Millisecond, registers.overText(l.session(nodes...)))
		l.repeat(30*time.Millisecond, bank.use(l.session(nodes...)))
	}
	l.repeat(30*time.Millisecond, registers.overClient(db))
	background := &load{bed: b.testbed}
	defer background.stop()
	background.repeat(time.Second, bank.backUp)

	counts, faults, moving := map[string]int{}, 0, 0
	disturb := func() { // while slots move, and once more
		for i, more := 0, true; more && i < 1+min(*faultsFlag, 15); i++ {
			if more = !b.balanced(); b.status.Balance != nil && b.status.Balance.Moving {
				moving++
			}
			counts[b.disturb(w, rng)]++
			faults++
			l.advance()
		}
	}
	for cycle := 1; cycle == 1 || faults < *faultsFlag; cycle++ {
		b.logf("cycle %d", cycle)
		for id := 1; id <= 2; id++ {
			b.add(id, addresses[3*id-3:]...)
			disturb()
		}
		b.awaitBalance()
		background.advance()
		b.remove(1)
		b.remove(2)
		disturb()
		b.awaitRemoval()
	}
	l.stop()
	background.stop()
	check(t, registers.verify(l.session(b.nodes...)))
	copier.verify(filled)
	t.Logf("%d faults, %d of them while slots were moving: %v\n%d register requests, %d transfers, %d audits, %d backups; the watcher listed %d times",
		faults, moving, counts, registers.outcomes[answered].Load(), bank.transfers.Load(), bank.audits.Load(), bank.backups.Load(), copier.listings)
}

func TestStockClientsSurviveGrowth(t *testing.T) {
	t.Parallel()
	testutil.SkipInPlainRun(t)
	needStockClients(t)
	b := startShardbed(t, calmTimeout(), func(*node) {})
	b.fill(0, 3000)
	l := startStockLoad(b.testbed)
	defer l.stop()
	l.advance()
	b.add(1)
	b.add(2)
	b.awaitBalance()
	for id := range b.shards {
		_, err := cluster.Admin{Addr: b.nodes[0].peer, Key: b.key, Shard: &id}.Transfer(t.Context(), 0)
		check(t, err)
		l.advance()
	}
	b.remove(1)
	b.remove(2)
	b.awaitRemoval()
	if disturbed := l.disturbed(); len(disturbed) > 0 {
		t.Errorf("%d of %d clients were disturbed:%s", len(disturbed), len(l.clients), lines(disturbed))
	}
}

func TestShardsAddCapacity(t *testing.T) {
	t.Parallel()
	testutil.SkipInPlainRun(t)
	b := startShardbed(t, calmTimeout(), func(*node) {})
	one := b.fill(0, memory)
	b.add(1)
	b.add(2)
	b.awaitBalance()
	three := b.fill(one, memory)
	if t.Logf("one shard holds %d items, and three hold %d: %.2f times as many", one, three, float64(three)/float64(one)); 10*three < 27*one {
		t.Error("that is less than 2.7")
	}
	if err := b.admin(b.nodes[0]).RemoveShard(t.Context(), 2); err == nil || !strings.Contains(err.Error(), "cannot hold") {
		t.Errorf("the removal from a full cluster: %v", err)
	}
	for _, n := range slices.Concat(b.shards[:]...) {
		n.checkPeakMemory()
	}
}

func TestFullCoordinatorBlocksNoShard(t *testing.T) {
	t.Parallel()
	testutil.SkipInPlainRun(t)
	b := startShardbed(t, calmTimeout(), mountSmallDisk)
	b.add(1)
	b.awaitBalance()
	db := b.client()
	b.await("shard 0 is full", func() bool {
		for _, n := range b.nodes {
			n.takeSpace()
		}
		return errors.Is(db.Set(t.Context(), "services/bulk", make([]byte, 3*bulkSize/4)), client.ErrNoDisk)
	})
	s := &session{nodes: b.shards[1], patience: testutil.Timeout}
	defer s.close()
	if lines, o, _ := s.ask("flush_all\r\n", "OK"); o == unknown {
		t.Errorf("flush_all: %q", lines)
	}
	_, _, _, err := insist(s, "get a b c d e f g h\r\n", "END")
	check(t, err)
}

// checkPeakMemory allows for the program, the Go runtime and the log's buffers beside --memory.
func (n *node) checkPeakMemory() {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.pid.Load()))
	check(n.t, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var peak int
	fmt.Sscan(rest, &peak)
	n.t.Logf("%s: peak of %d MiB", n.name, peak>>10)
	if peak == 0 || peak<<10 > memory+64<<20 {
		n.t.Errorf("%s has exceeded its bound", n.name)
	}
}
