package simulated

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// A fault lasts until the next repair. Its victim is the leader of a shard two times out of three.
type fault struct {
	name   string
	weight int
	inject func(w *world, victim *machine, rng *rand.Rand)
}

var faults = []fault{
	{"SIGKILL", 2, func(_ *world, m *machine, rng *rand.Rand) {
		m.kill()
		m.SetLoadTime(pick(rng, 0, 5*time.Second))
	}},
	{"SIGTERM", 2, func(_ *world, m *machine, _ *rand.Rand) { m.terminate() }},
	{"power failure", 1, func(_ *world, m *machine, _ *rand.Rand) { m.powerOff() }},
	{"power failure at a disk operation", 3, (*world).crashAtDiskOperation},
	{"power failure of the shard", 3, func(w *world, m *machine, _ *rand.Rand) {
		for _, member := range w.members(m.shard) {
			member.powerOff()
		}
	}},

	{"partition from all nodes", 3, func(w *world, m *machine, _ *rand.Rand) { w.cluster.Net.Isolate(m.Host) }},
	{"loss of its packets", 2, func(w *world, m *machine, _ *rand.Rand) { w.cut([]*machine{m}, w.machines) }},
	{"loss of packets to it", 2, func(w *world, m *machine, _ *rand.Rand) { w.cut(w.machines, []*machine{m}) }},
	{"loss of packets on one link", 1, func(w *world, m *machine, rng *rand.Rand) {
		others := slices.DeleteFunc(slices.Clone(w.machines), func(other *machine) bool { return other == m })
		if len(others) > 0 {
			w.cluster.Net.Cut(m.Host, pick(rng, others...).Host)
		}
	}},
	{"loss of replies", 2, func(w *world, m *machine, _ *rand.Rand) {
		w.cluster.Net.Cut(m.Host, w.cluster.Net.Clients)
		time.Sleep(300 * time.Millisecond)
		w.cluster.Net.Clients.Reset(1)
	}},
	{"connection resets", 2, func(_ *world, m *machine, rng *rand.Rand) {
		for range 3 {
			m.Host.Reset(0.5)
			time.Sleep(upTo(rng, 200*time.Millisecond))
		}
	}},
	{"slow network", 1, func(_ *world, m *machine, rng *rand.Rand) { m.Host.SetBandwidth(pick(rng, 5_000, 50_000)) }},

	{"slow disk", 2, func(_ *world, m *machine, rng *rand.Rand) {
		m.SetSyncTime(pick(rng, 100*time.Millisecond, time.Second))
	}},
	{"full disk", 1, func(w *world, m *machine, _ *rand.Rand) { w.fillDisks(m) }},
	{"full disks of the shard", 1, func(w *world, m *machine, _ *rand.Rand) { w.fillDisks(w.members(m.shard)...) }},
	{"I/O errors", 2, (*world).failDisk},
	{"clock step", 1, func(_ *world, m *machine, rng *rand.Rand) { m.setSkew(upTo(rng, 20*time.Second) - 10*time.Second) }},

	{"lost disk", 2, (*world).loseDisk},
	{"replacement by another machine", 2, (*world).replaceMachine},
	{"lost quorum and recovery", 1, (*world).recoverShard},
}

// shardFaults leave a part of a sharded cluster connected that would otherwise be cut off.
var shardFaults = []fault{
	{"partition from its own shard", 8, func(w *world, m *machine, _ *rand.Rand) {
		w.cut([]*machine{m}, w.members(m.shard))
		w.cut(w.members(m.shard), []*machine{m})
	}},
	{"loss of its shard's packets to others", 2, func(w *world, m *machine, _ *rand.Rand) {
		others := slices.DeleteFunc(slices.Clone(w.machines), func(other *machine) bool { return other.shard == m.shard })
		w.cut(w.members(m.shard), others)
	}},
}

func (w *world) pickFault(rng *rand.Rand) fault {
	kinds := faults
	if w.faults != nil {
		kinds = w.faults
	}
	if w.load.sharded {
		kinds = slices.Concat(kinds, shardFaults)
	}
	if w.archive != nil {
		kinds = slices.Concat(kinds, archiveFaults)
	}
	if w.load.workflow != nil {
		kinds = slices.Concat(kinds, workflowFaults)
	}
	var weighted []fault
	for _, f := range kinds {
		weighted = append(weighted, slices.Repeat([]fault{f}, f.weight)...)
	}
	return pick(rng, weighted...)
}

// disturb injects n faults, and repairs them. A third of them overlap with the next, and half of
// them with a task of the operator.
func (w *world) disturb(n int) {
	for range n {
		rng := fork(w.rng)
		f, pause, duration := w.pickFault(rng), upTo(rng, time.Second), upTo(rng, 3*time.Second)
		overlap, aimAtLeader := rng.IntN(3) == 0, rng.IntN(3) > 0
		task, lead := fork(rng), 3*w.round+upTo(rng, 10*w.round)
		time.Sleep(pause)
		w.load.startBurst(lead + 3*w.round)
		if task.IntN(2) == 0 {
			w.startTask(task)
		}
		time.Sleep(lead)
		victim := pick(rng, w.machines...)
		if leader := w.leader(victim.shard); aimAtLeader && leader != nil {
			victim = leader
		}
		w.note(victim.name, "*** FAULT: %s", f.name)
		w.counts.add("fault: "+f.name, 1)
		if w.moving() {
			w.counts.add("faults while slots were moving", 1)
		}
		w.noteCompleteShards()
		w.noteMoves()
		down := slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return m.current != nil })
		f.inject(w, victim, rng)
		for _, m := range down { // they start during the new fault
			m.supervise()
		}
		time.Sleep(duration)
		if !overlap {
			w.repair()
		}
	}
	w.repair()
}

// repair ends all faults. The clocks stay as they are, unless there is an archive or a workflow.
func (w *world) repair() {
	w.note("world", "*** REPAIR")
	w.cluster.Net.Heal()
	for _, m := range w.machines {
		m.Host.SetBandwidth(0)
		endLimps(m.Member)
		m.repairDisk()
	}
	if w.archive != nil {
		w.archive.repair()
	}
	if w.load.workflow != nil {
		w.correctClocks()
	}
	w.supervise()
}

func (m *machine) repairDisk() {
	m.SetSyncTime(m.world.syncTime)
	m.SetDiskFault(nil)
	m.Disk.SetCapacity(0)
	m.diskError = nil
}

func (m *machine) terminate() {
	if p := m.current; p != nil {
		p.signaled = true
		p.stop()
	}
}

func (w *world) cut(senders, receivers []*machine) {
	for _, from := range senders {
		for _, to := range receivers {
			w.cluster.Net.Cut(from.Host, to.Host)
		}
	}
}

// crashAtDiskOperation cuts the power just before one of the next operations that change the disk.
func (w *world) crashAtDiskOperation(m *machine, rng *rand.Rand) {
	var countdown atomic.Int64
	countdown.Store(1 + rng.Int64N(20))
	reached, crashed := make(chan struct{}), make(chan struct{})
	m.SetDiskFault(func(op, _ string) error {
		changes := op != "read" && op != "size" && op != "open" && op != "list"
		if changes && countdown.Add(-1) == 0 {
			close(reached)
			<-crashed
		}
		return nil
	})
	select {
	case <-reached:
	case <-time.After(time.Second):
	}
	m.powerOff()
	m.SetDiskFault(nil)
	close(crashed)
}

func (w *world) fillDisks(machines ...*machine) {
	for _, m := range machines {
		m.Disk.SetCapacity(max(1, m.Disk.Used()))
		m.diskError = syscall.ENOSPC
		m.lostLog = true
		m.excuse(syscall.ENOSPC)
	}
	w.load.writeBulk(machines[0])
}

func (w *world) failDisk(m *machine, rng *rand.Rand) {
	failing := pick(rng, "read", "write", "sync", "syncdir", "rename")
	if failing == "read" && w.archive != nil { // a node outlives an error in its retained log
		w.archive.excuses = append(w.archive.excuses, "the log cannot be read")
	}
	m.failEvery(failing)
}

func (m *machine) failEvery(failing string) {
	m.world.note(m.name, "every %s fails", failing)
	m.SetDiskFault(func(op, _ string) error {
		if op == failing {
			return syscall.EIO
		}
		return nil
	})
	m.diskError = syscall.EIO
	m.excuse(syscall.EIO)
}
