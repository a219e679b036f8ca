package clustertest

import (
	"math/rand/v2"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"time"

	"weensydb/internal/testutil/simnet"
	"weensydb/sim"
)

// UsualSyncTime is the mean duration of an fsync on a healthy simulated disk.
const UsualSyncTime = time.Millisecond

// A Machine is the simulated hardware of a Member.
type Machine struct {
	Host *simnet.Host
	Disk *sim.Disk // Kill and PowerOff replace it

	mu      sync.Mutex // guards the rest
	rng     *rand.Rand
	minSync time.Duration
	maxSync time.Duration
	rate    int // see SetDiskRate
	load    time.Duration
	skew    time.Duration
	skipped time.Duration
	refuse  func(op, name string) error
}

func (s *Simulation) newMachine() *Machine {
	m := &Machine{rng: rand.New(rand.NewPCG(s.rng.Uint64(), 0))}
	m.SetSyncTime(UsualSyncTime)
	m.ReplaceDisk()
	return m
}

// ReplaceDisk gives a stopped Machine an empty disk.
func (m *Machine) ReplaceDisk() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Disk = sim.NewDisk(m.rng.Uint64())
	m.Disk.Hold = m.delay
	m.Disk.Refuse = m.refusal
}

// delay slows only syncs. A node may read while it holds a mutex, and a wait for that stops virtual time.
func (m *Machine) delay(op, _ string) {
	if !strings.HasPrefix(op, "sync") {
		runtime.Gosched() // as a system call would
		return
	}
	m.mu.Lock()
	d := m.minSync + time.Duration(m.rng.Int64N(int64(m.maxSync-m.minSync)+1))
	m.mu.Unlock()
	time.Sleep(d)
	m.Host.AwaitCPU()
}

func (m *Machine) refusal(op, name string) error {
	m.mu.Lock()
	refuse := m.refuse
	m.mu.Unlock()
	if refuse == nil {
		return nil
	}
	return refuse(op, name)
}

// SetDiskFault sets a function like sim.Disk.Refuse, or nil, while the disk is in use.
func (m *Machine) SetDiskFault(refuse func(op, name string) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refuse = refuse
}

// SetSyncTime sets the mean duration of an fsync. The durations are uniformly distributed between 0 and 2d.
func (m *Machine) SetSyncTime(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.minSync, m.maxSync = 0, 2*d
}

// SetExactSyncTime sets the duration of every fsync, for a test that must act before one completes.
func (m *Machine) SetExactSyncTime(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.minSync, m.maxSync = d, d
}

// SetLoadTime adds d to the duration of the next load of the data, as if the database were large.
func (m *Machine) SetLoadTime(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.load = d
}

func (m *Machine) takeLoadTime() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	d := m.load
	m.load = 0
	return d
}

// SetSkew sets how far the wall clock is ahead of virtual time.
func (m *Machine) SetSkew(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.skew = d
}

func (m *Machine) now() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Now().Add(m.skew)
}

// Skip advances the monotonic clock of the engine, for a delay that is too long to simulate.
func (m *Machine) Skip(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.skipped += d
}

// withSkips returns a monotonic clock that follows Skip.
func (m *Machine) withSkips(elapsed func() time.Duration) func() time.Duration {
	return func() time.Duration {
		m.mu.Lock()
		defer m.mu.Unlock()
		return elapsed() + m.skipped
	}
}

// MoveTo gives a stopped, simulated Member the addresses of a host.
func (m *Member) MoveTo(h *simnet.Host) {
	addr := func(port uint16) string { return netip.AddrPortFrom(h.IP, port).String() }
	m.Host = h
	m.Peer = addr(6164)
	m.Config.Weensy = []string{addr(6162)}
	m.Config.Memcache = []string{addr(11211)}
}

// Kill stops a simulated Member as SIGKILL would: it takes the network and the disk from it at once.
// The goroutines of the node then end unobserved.
func (m *Member) Kill() {
	m.process.sockets.Kill()
	m.Disk = m.Disk.Kill()
	m.abandon()
}

// PowerOff is Kill, except that peers are not told, and the disk may lose what was not synced.
func (m *Member) PowerOff() {
	m.process.sockets.PowerOff()
	m.Disk = m.Disk.Crash()
	m.abandon()
}

func (m *Member) abandon() {
	m.process.Interrupt()
	if node := m.Node; node != nil {
		m.cluster.background.Go(func() { node.Abandon() })
	}
	m.Node = nil
}
