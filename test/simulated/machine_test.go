package simulated

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"weensydb/internal/backend/config"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	shardcore "weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/node/httpapi"
	"weensydb/internal/testutil/clustertest"
)

// A machine runs "weensydb serve" under a supervisor. Its methods belong to the run's main goroutine.
type machine struct {
	*clustertest.Member
	world     *world
	name      string
	shard     *shard
	leaving   bool     // the operator removes it
	current   *process // nil while it is down
	diskError error    // of the present fault of its disk, or nil
	usualSkew time.Duration
	lostLog   bool // a snapshot from the leader or a full disk has removed its retained log

	life   context.Context // of its clients; it ends when the machine leaves for good
	retire context.CancelFunc
}

// A process is one run of the program on a machine.
type process struct {
	*clustertest.Process
	stop     context.CancelFunc
	killed   atomic.Bool
	node     atomic.Pointer[cluster.Node] // nil until it has started
	ended    chan struct{}
	err      error   // set before ended is closed
	excuses  []error // disk errors with which it may exit
	signaled bool    // with SIGTERM
}

const machineMemory = 16 << 20

// addMachine adds a stopped machine, with a wall clock of its own.
func (w *world) addMachine(s *shard, rng *rand.Rand) *machine {
	m := &machine{Member: w.cluster.Add(), world: w, shard: s}
	m.name = fmt.Sprint("m", m.Host.IP.As4()[3])
	m.life, m.retire = context.WithCancel(w.life)
	m.Shard = s.id
	if s.id == 0 {
		m.Bootstrap = w.voters
	}
	m.Config.Memory = machineMemory
	m.Config.Quotas = w.quotas
	m.Config.ShortTouches = len(w.machines)%3 != 2 // nodes may differ
	if m.Config.Evict = w.evict; w.evict != "" {
		m.Config.MaxItemSize = machineMemory / 8 // its buffers and its reserve leave less to fill
	}
	m.SetSyncTime(w.syncTime)
	m.usualSkew = upTo(rng, w.maxSkew)
	m.setSkew(m.usualSkew)
	w.setMachines(append(w.machines, m))
	w.note(m.name, "is a machine of shard %d at %v", s.id, m.Host.IP)
	return m
}

func (w *world) setMachines(machines []*machine) {
	w.machines = machines
	var addrs []string
	for _, m := range machines {
		addrs = append(addrs, m.Config.Memcache[0])
	}
	w.load.addrs.Store(&addrs)
}

func (m *machine) httpAddr() string { return netip.AddrPortFrom(m.Host.IP, 6163).String() }

func (m *machine) start() {
	w := m.world
	w.note(m.name, "starts")
	m.Join = nil
	for _, seed := range w.members(w.shards[0]) {
		m.Join = append(m.Join, seed.Peer)
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &process{stop: stop, ended: make(chan struct{})}
	m.Config.Logger = w.logger(w.t, m.name, p.killed.Load)
	p.Process = m.Launch(w.cluster.Key)
	m.current = p
	m.excuse(m.diskError)
	options := httpapi.Options{Settings: config.Settings{Logger: m.Config.Logger}}
	w.running.Go(func() {
		defer close(p.ended)
		p.err = p.serve(ctx, m.httpAddr(), options)
		if !p.killed.Load() {
			w.note(m.name, "exits: %v", p.err)
		}
	})
}

// serve returns when the node has failed, or has stopped at the end of ctx.
func (p *process) serve(ctx context.Context, httpAddr string, options httpapi.Options) error {
	defer p.Exit()
	defer context.AfterFunc(ctx, p.Interrupt)()
	node, err := p.Wait()
	if err != nil {
		return err
	}
	listener, err := p.Listen(httpAddr)
	if err != nil {
		return errors.Join(err, node.Abandon())
	}
	web := httpapi.Serve(listener, options)
	defer web.Close()
	web.SetHost(node.Host, node)
	p.node.Store(node)
	select {
	case <-ctx.Done():
	case <-node.Failed():
	}
	if p.killed.Load() {
		return node.Abandon()
	}
	web.Drain()
	closeErr := node.Close()
	return cmp.Or(node.Err(), closeErr)
}

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// node returns nil unless the machine has a running node.
func (m *machine) node() *cluster.Node {
	if m.current == nil {
		return nil
	}
	return m.current.node.Load()
}

func (m *machine) status() admin.NodeStatus {
	node := m.node()
	if node == nil {
		return admin.NodeStatus{Error: "it has not started"}
	}
	return node.Status()
}

// excuse lets the running process exit with a disk error, which may be nil.
func (m *machine) excuse(diskError error) {
	if m.current != nil && diskError != nil {
		m.current.excuses = append(m.current.excuses, diskError)
	}
}

// kill is SIGKILL.
func (m *machine) kill() { m.halt(m.Kill) }

func (m *machine) powerOff() { m.halt(m.PowerOff) }

func (m *machine) halt(how func()) {
	w, p := m.world, m.current
	if p == nil {
		return
	}
	if p.hasEnded() && !m.mayExit(p) {
		w.t.Errorf("%s has exited: %v", m.name, p.err)
	}
	status := m.status()
	w.counts.add("elections", int(status.Elections))
	w.counts.add("undos of a deposed leader", int(status.Undos))
	w.counts.add("rebuilds of a deposed leader", int(status.Rebuilds))
	w.counts.add("snapshots received", int(status.SnapshotsReceived))
	w.counts.add("lease reads", int(status.LeaseReads))
	m.lostLog = m.lostLog || status.SnapshotsReceived > 0
	p.killed.Store(true)
	how()
	p.stop()
	m.current = nil
}

// mayExit reports whether there is a reason for the exit of a process.
func (m *machine) mayExit(p *process) bool {
	if errors.Is(p.err, syscall.ENOSPC) && p.node.Load() != nil {
		return false // a running node must survive a full disk
	}
	terminated := p.signaled && (p.err == nil || errors.Is(p.err, context.Canceled))
	removed := wasRemoved(p.err) && (m.leaving || m.shard.leaving)
	return terminated || removed || slices.ContainsFunc(p.excuses, func(excuse error) bool { return errors.Is(p.err, excuse) })
}

func wasRemoved(err error) bool {
	refusal, refused := errors.AsType[*transport.Refusal](err)
	return errors.Is(err, cluster.ErrRemoved) || errors.Is(err, shardcore.ErrUnlisted) || refused && refusal.Cause == transport.Removed
}

func (w *world) supervise() {
	for _, m := range slices.Clone(w.machines) {
		m.supervise()
	}
}

// supervise starts a machine that is down, unless it has been removed.
func (m *machine) supervise() {
	w, p := m.world, m.current
	if p != nil && p.hasEnded() {
		m.powerOff() // a failed fsync may have lost data
		if wasRemoved(p.err) {
			m.retire()
			w.setMachines(slices.DeleteFunc(w.machines, func(other *machine) bool { return other == m }))
			return
		}
	}
	if m.current == nil {
		m.start()
	}
}
