package raftsim

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/machine"
)

// The timers of a node.
const (
	wakeTimer     = "tick"
	syncTimer     = "fsync"
	jobTimer      = "table"
	clientTimer   = "client"
	leaseTimer    = "leases"
	captureTimer  = "capture"
	publishTimer  = "publish"
	transferTimer = "snapshot transfer"
	routeTimer    = "channels"
	routedTimer   = "connection"
	bootTimer     = "boot"
)

var quiet = slog.New(slog.DiscardHandler)

// A node is one life of a machine.
type node struct {
	run   *run
	place int // in the run's lists
	disk  *disk

	now     time.Duration
	source  rand.PCG
	random  *rand.Rand // seeded by each event
	effects machine.Effects

	process
}

// A process is the state of a node that a restart discards.
type process struct {
	replica  *replica.Replica // nil while the node is stopped, or has not joined
	status   replica.Status   // after the last Advance
	woken    bool
	deadline time.Duration // of the wake timer
	syncing  int           // writes in the sync that is in progress

	table    *table
	log      *tap
	job      replica.Job
	loading  *snapshot
	capture  *capture
	outgoing []outgoing

	serving    bool
	requests   int
	leasesDue  int64
	calls      []*op // without a reply yet
	handedOver bool  // the successor was told to campaign, and admission has not resumed

	// Only with Config.Congestion.
	vitals    group.Vitals // that it reports to its peers
	reportAt  time.Duration
	held      []*pb.Message
	heldSince time.Duration // by the world's clock

	routing
}

// Step implements machine.Machine.
func (n *node) Step(e machine.Event) machine.Effects {
	n.run.stepping = true
	n.now = e.Now
	n.source.Seed(e.Rand, 0)
	n.effects = machine.Effects{Send: n.effects.Send[:0], Timers: n.effects.Timers[:0]} // the World has copied them
	n.disk.full = n.run.world.Now() < n.disk.fullUntil
	switch {
	case e.Recovered != nil:
		n.random = rand.New(&n.source)
		n.boot()
	case e.Msg != nil:
		n.receive(e.Msg)
	case e.Cmd != nil:
		n.operate(e.Cmd)
	case e.Timer == bootTimer:
		n.boot()
	case n.replica != nil:
		n.expire(e.Timer)
	}
	// A real node may take several events before it advances. Requests alone do not wake it.
	switch {
	case n.replica == nil:
	case (e.Timer == clientTimer || e.Timer == leaseTimer) && !n.woken:
	case e.Timer != wakeTimer && n.chance(8):
		if soon := n.run.Latency / 2; n.deadline > n.now+soon {
			n.deadline = n.now + soon
			n.after(wakeTimer, soon)
		}
	default:
		n.advance()
	}
	n.run.stepping = false
	return n.effects
}

// chance is true once in so many calls under Stress, and otherwise never.
func (n *node) chance(in int) bool { return n.run.Stress && n.random.IntN(in) == 0 }

// about returns a duration from half to one and a half times d.
func (n *node) about(d time.Duration) time.Duration {
	return (d/2 + time.Duration(n.random.Int64N(int64(d)))).Truncate(time.Microsecond)
}

// work returns the duration of a job, which is sometimes much longer than usual.
func (n *node) work(usual time.Duration) time.Duration {
	if n.run.mix.sluggish && !n.calm() && n.chance(12) {
		return n.about(n.run.Timeout / 2)
	}
	return n.about(usual)
}

func (n *node) calm() bool { return n.run.world.Now() >= n.run.Calm }

func (n *node) after(timer string, d time.Duration) {
	n.effects.Timers = append(n.effects.Timers, machine.Timer{Name: timer, After: d})
}

// tell adds a line to the trace.
func (n *node) tell(text string) {
	if !n.run.Stress {
		n.effects.Notify = append(n.effects.Notify, text)
	}
}

// boot starts the replica, or asks to join.
func (n *node) boot() {
	if n.replica != nil {
		return
	}
	if n.disk.id == 0 {
		n.askToJoin()
		return
	}
	if n.disk.open(n.random) {
		n.run.count("unsynced write lost")
	}
	n.disk.limit = n.run.mix.logLimit
	config := replica.Config{
		ID: n.disk.id, Memory: n.disk.memory, MaxVersion: group.MaxVersion, Timeout: n.run.Timeout,
		Now: func() time.Duration { return n.now }, Seed: n.random.Uint64(), Wake: func() { n.woken = true },
		Storage: n.disk, Host: n, Logger: quiet, Notes: n.notes,
	}
	n.configureLease(&config)
	var err error
	n.replica, err = replica.New(config)
	if err != nil {
		panic(err)
	}
	n.log = &tap{Rounds: n.replica.Rounds(), node: n}
	if n.deadline = n.now + n.run.Timeout; n.run.Stress {
		n.startRouting()
		n.after(routedTimer, 0)
	}
}

// stop ends the process.
func (n *node) stop() {
	n.endCapture()
	if n.table != nil {
		n.table.free()
	}
	n.process = process{}
}

// restart stops the process, and starts another later.
func (n *node) restart(pause time.Duration) {
	n.stop()
	for _, timer := range []string{wakeTimer, syncTimer, jobTimer, clientTimer, leaseTimer, captureTimer, publishTimer, transferTimer, routeTimer, routedTimer} {
		n.after(timer, -1)
	}
	n.after(bootTimer, pause)
}

func (n *node) expire(timer string) {
	switch timer {
	case wakeTimer:
		n.deadline = n.now + 2*n.run.Timeout // later than any
		n.dial()
	case syncTimer:
		n.finishSync()
	case jobTimer:
		n.finishJob()
	case clientTimer:
		n.request()
	case leaseTimer:
		n.leasesDue = 0
		n.proceed()
	case routeTimer:
		n.tickRouting()
	case routedTimer:
		n.useConnections()
	case captureTimer:
		n.continueCapture()
	case publishTimer:
		n.finishPublish()
	case transferTimer:
		n.continueTransfers()
	}
}

func (n *node) advance() {
	var deadline time.Duration
	for i := 0; i == 0 || n.woken; i++ {
		if i == 100 {
			panic("the replica keeps waking itself")
		}
		n.woken = false
		n.advanceRouting()
		deadline = n.replica.Advance()
	}
	if deadline != n.deadline {
		n.deadline = deadline
		n.after(wakeTimer, max(0, deadline-n.now)+time.Microsecond) // a drifting clock rounds
	}
	if n.syncing == 0 && len(n.disk.unsynced) > 0 {
		n.syncing = len(n.disk.unsynced)
		n.after(syncTimer, n.work(n.run.Sync))
	}
	before := n.status
	n.status = n.replica.Status()
	if n.run.Congestion != nil {
		n.advanceCongestion()
	}
	term := n.run.history.cursor.Term
	n.run.fail(n.run.history.learn(n.disk, n.status.Commit))
	if n.run.history.cursor.Term > term {
		n.run.checkLeases(n.run.history.cursor.Term)
	}
	if n.status.Rebuilds > before.Rebuilds {
		n.run.count("rebuild")
		n.tell("discards its data in memory, which has uncommitted writes")
	}
	if n.status.Memberships > before.Memberships && n.status.Leader == n.disk.id {
		n.countMembership()
	}
	switch err := n.replica.Err(); {
	case errors.Is(err, replica.ErrRemoved):
		n.run.count("removed")
		n.wipe(n.chance(2))
	case err != nil:
		n.run.fail(violated(NoStop, "node %d: %v", n.disk.id, err))
	case n.status.Retired:
		n.run.count("graceful restart")
		n.disk.sync(len(n.disk.unsynced))
		n.restart(n.about(n.run.Timeout / 2))
	}
}

func (n *node) finishSync() {
	if left := n.disk.stalledUntil - n.run.world.Now(); left > 0 {
		n.after(syncTimer, left+time.Microsecond)
		return
	}
	number := n.disk.sync(n.syncing)
	n.syncing = 0
	n.effects.Persist = [][]byte{fmt.Appendf(nil, "entries up to %d", n.disk.durable.last())} // for the trace, and as a point to crash at
	n.replica.Synced(number)
}

func (n *node) role() string {
	switch s := n.status; {
	case n.replica == nil:
		return "STOPPED"
	case s.Leader == n.disk.id:
		return "LEADER"
	case s.Campaign:
		return "CANDIDATE"
	case s.Rebuilding:
		return "LOADING"
	case !s.Voter:
		return "LEARNER"
	}
	return "FOLLOWER"
}

// A State describes a node in a trace.
type State struct {
	Role    string `json:"state"`
	Term    uint64 `json:"term"`
	Leader  uint64 `json:"leader"`
	Log     uint64 `json:"log"` // the last entry, durable or not
	Commit  uint64 `json:"commit"`
	Applied uint64 `json:"applied"`
}

// State implements machine.Machine.
func (n *node) State() any {
	s := n.status
	return State{n.role(), s.Term, s.Leader, n.disk.visible.last(), s.Commit, s.Applied}
}

// TraceState adds the term of each log entry to the State, from index 1 on. It is 0 where only a
// snapshot has the entry. The simulator calls it only in a traced run.
func (n *node) TraceState() any {
	if n.run.Stress { // its logs are too long to read
		return n.State()
	}
	terms := make([]uint64, n.disk.visible.last())
	for i := range terms {
		terms[i], _ = n.disk.Term(uint64(i + 1))
	}
	return struct {
		State
		Terms []uint64 `json:"terms"`
	}{n.State().(State), terms}
}

// Clone panics, because neither Raft nor a Table can be copied.
func (n *node) Clone() machine.Machine { panic("a replica cannot be cloned") }
