package replica

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica/election"
	"weensydb/internal/cluster/replica/limp"
	"weensydb/internal/storage/store"
)

// Errors that stop a Replica.
var (
	ErrRemoved = errors.New("this node was removed from the cluster")
	ErrLostLog = errors.New("this node has lost log entries that it had acknowledged, so its directory is damaged or an old copy; " +
		"move the directory away and start the node with --join")
)

const (
	never           = election.Never
	ticksPerTimeout = election.TicksPerTimeout
	stallTimeouts   = 5 // how long a leader waits for its own disk
)

// A Replica is one member of a Raft group, with its Table.
type Replica struct {
	config Config
	rounds Rounds
	err    error
	now    time.Duration // read at each Advance

	raft      *raft.RawNode // nil during a restart, until the pending writes are durable
	role      raft.StateType
	leader    uint64
	state     group.HardState
	committed uint64 // the last entry that Raft has delivered; it is durable here
	writes    uint64 // the number of the last one
	pending   []pendingWrite
	diskFull  bool
	probed    bool // see noteProbe; since the last Advance

	nextTick time.Duration
	retiring bool
	promise  promise
	election *election.Timer
	limp     *limp.Detector

	copied      *copyCheck // nil once the Storage is known not to be an old copy
	leaderTicks uint64     // of Raft, while it leads

	table      *store.Table // nil until a Load has finished
	cursor     group.Cursor
	job        Job  // in progress, if it has a Kind
	rebuilding bool // from a Load until the Table has caught up
	applyAt    time.Duration
	installing uint64    // the write of a received snapshot, until it is durable
	overflow   *overflow // or nil

	memberships []membershipAt // since the Table's cursor, oldest first
	peers       map[uint64]*peer
	lead        *leadership // while the Table holds the state of one
	raisedIn    uint64      // the term of the last raiseFormat
	transfer    *transfer
	requests    []*request
	snapshots   snapshots
	counts      Counts
}

// A pendingWrite holds the messages that wait for a write to be durable.
type pendingWrite struct {
	number    uint64
	since     time.Duration
	responses []*pb.Message
}

// New returns a Replica in the state that its Storage has. The first Advance starts a Load.
func New(c Config) (*Replica, error) {
	hard, _, err := c.Storage.InitialState()
	if err != nil {
		return nil, err
	}
	newest := c.Storage.Newest()
	r := &Replica{
		config: c, now: c.Now(), election: election.NewTimer(c.ID, c.Timeout, c.Seed),
		state:     group.HardState{Term: hard.GetTerm(), Vote: hard.GetVote(), Commit: hard.GetCommit()},
		committed: newest.Cursor.Index, rebuilding: true,
		memberships: []membershipAt{{newest.Cursor.Index, newest.Membership}},
		peers:       map[uint64]*peer{},
		promise:     promise{ends: map[uint64]time.Duration{}},
	}
	r.limp = limp.New(c.ID, c.Timeout, r.heartbeat(), r.now)
	if c.Copied {
		r.beginCopyCheck()
	}
	r.rounds.wake = c.Wake
	r.rounds.self, r.rounds.leaseClock = c.ID, c.LeaseClock
	r.extendPromise()
	r.rounds.open.Store(backend.Confirmed)
	r.rounds.stable.Store(backend.Confirmed)
	return r, r.resume()
}

// raftStorage gives a restarted Raft the state that the Replica has reached.
type raftStorage struct {
	raft.Storage
	replica *Replica
}

func (s raftStorage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	state := s.replica.state
	return &pb.HardState{Term: &state.Term, Vote: &state.Vote, Commit: &state.Commit}, s.replica.members().ConfState(), nil
}

func (r *Replica) startRaft() {
	r.raft, r.err = raft.NewRawNode(&raft.Config{
		ID: r.config.ID, Storage: raftStorage{r.config.Storage, r}, Applied: r.committed,
		ElectionTick: ticksPerTimeout, HeartbeatTick: 1,
		AsyncStorageWrites: true, PreVote: true, CheckQuorum: true, StepDownOnRemoval: true,
		DisableProposalForwarding: true, ReadOnlyOption: raft.ReadOnlySafe,
		MaxSizePerMsg: group.RoundBytes, MaxInflightMsgs: 256, MaxInflightBytes: maxFlightBytes,
		Logger: raftLogger{r.config.Logger},
	})
	r.election.Postpone(r.electionState())
}

// restartRaft steps down by discarding Raft's state, as a crash would.
func (r *Replica) restartRaft(reason string) {
	r.config.Logger.Warn("giving up leadership", "reason", reason, "term", r.state.Term)
	r.discardRaft()
}

// discardRaft makes Advance start Raft again, once the pending writes are durable.
func (r *Replica) discardRaft() {
	r.raft = nil
	for i := range r.pending {
		r.pending[i].responses = nil
	}
	r.setRole(raft.StateFollower, raft.None)
}

// Rounds returns the log that every Table of the Replica uses.
func (r *Replica) Rounds() *Rounds { return &r.rounds }

// Err returns why the Replica has stopped, or nil. A stopped Replica ignores all events.
func (r *Replica) Err() error { return r.err }

// Stop stops the Replica, for example because its disk has failed.
func (r *Replica) Stop(err error) {
	if r.err == nil {
		r.err, r.raft = err, nil
		r.setRole(raft.StateFollower, raft.None)
		r.endTransfer(err)
		r.cancelSnapshot(err)
	}
}

// Receive takes a message from a peer.
func (r *Replica) Receive(m *pb.Message) {
	if r.raft == nil {
		return
	}
	r.now = r.config.Now()
	if r.copied != nil && !r.copyAccepts(m) {
		return
	}
	if m.GetType() == pb.MsgPreVoteResp && r.learnCommit(m) { // also from an earlier term
		return
	}
	if m.GetTerm() >= r.state.Term {
		switch m.GetType() {
		case pb.MsgHeartbeat:
			// A heartbeat commits only what this node has acknowledged. Raft would panic.
			if last, _ := r.config.Storage.LastIndex(); m.GetCommit() > last {
				r.Stop(fmt.Errorf("%w (the leader knows of entry %d, and the log ends at %d)", ErrLostLog, m.GetCommit(), last))
				return
			}
			r.election.HearLeader(r.electionState(), m.GetFrom())
			r.acceptPromise(m)
		case pb.MsgApp, pb.MsgSnap:
			r.election.HearLeader(r.electionState(), m.GetFrom())
		case pb.MsgTimeoutNow:
			if !r.mayCampaign() {
				return
			}
		case pb.MsgVoteResp:
			r.countPromise(m)
			if m.GetReject() {
				r.election.LoseVote(r.electionState())
			}
		case pb.MsgHeartbeatResp:
			r.noteProbe(r.peer(m.GetFrom()))
			r.chooseReader(m)
			r.acknowledgeLease(m)
		}
	}
	if t := m.GetType(); t == pb.MsgHeartbeatResp || t == pb.MsgAppResp { // these prove both directions
		p := r.peer(m.GetFrom())
		p.seen, p.seenAt = true, r.now
	}
	if !r.withhold(m) {
		r.step(m)
	}
}

// step ignores errors: they only say that the sender is not a member.
func (r *Replica) step(m *pb.Message) { _ = r.raft.Step(m) }

// Unreachable reports that messages to a peer were lost.
func (r *Replica) Unreachable(id uint64) {
	r.peer(id).seen = false
	if r.raft != nil {
		r.raft.ReportUnreachable(id)
	}
}

// Synced reports that the Writes up to a number are durable.
func (r *Replica) Synced(number uint64) {
	if len(r.pending) > 0 && r.pending[0].number <= number {
		took := r.config.Now() - r.pending[0].since
		r.limp.NoteWrite(took)
		if r.leading() {
			r.lead.flights.policy.Synced(took)
		}
	}
	for len(r.pending) > 0 && r.pending[0].number <= number {
		responses := r.pending[0].responses
		r.pending[0].responses = nil
		r.pending = r.pending[1:]
		r.respond(responses)
	}
	if r.installing <= number {
		r.installing = 0
	}
}

func (r *Replica) respond(responses []*pb.Message) {
	for _, m := range responses {
		switch {
		case r.raft == nil:
		case m.GetTo() == r.config.ID:
			r.step(m)
		default:
			if m.GetType() == pb.MsgPreVoteResp && m.GetReject() {
				r.tellCommit(m)
				r.election.RefusePreVote(r.electionState())
			}
			r.addLeaseField(m)
			r.config.Host.Send(m)
		}
	}
}

// maxPasses limits one call of Advance. A sole voter completes a round of reads at once, so
// steady reads could keep ticks and messages waiting.
const maxPasses = 64

// Advance does everything that the events since the last call, and the time, have made possible.
// It returns the time of Config.Now at which it must be called again.
func (r *Replica) Advance() (deadline time.Duration) {
	r.now = r.config.Now()
	r.dropRetiredRole()
	if r.copied != nil {
		r.advanceCopyCheck()
	}
	if r.raft == nil && r.err == nil && len(r.pending) == 0 {
		r.startRaft()
	}
	r.drain()
	if r.now >= r.nextTick && r.err == nil {
		r.election.Tick(r.electionState(), r.now-r.nextTick)
		r.nextTick = r.now + r.heartbeat()
		r.tick()
	}
	for i, again := 0, true; again && r.err == nil; i, again = i+1, r.drain() {
		if i == maxPasses {
			r.config.Wake()
			break
		}
		deadline = min(r.nextTick, r.advanceElection(), r.advancePromises(), r.advanceRound(), r.advanceRead())
		r.advanceRequests()
		r.advanceTransfer()
		r.advanceTable()
		r.advanceSnapshot()
	}
	r.probed = false
	if r.err != nil {
		return r.now + r.config.Timeout
	}
	return deadline
}

func (r *Replica) heartbeat() time.Duration { return r.config.Timeout / ticksPerTimeout }

// tick runs once per heartbeat interval. Only a leader ticks Raft; see package election.
func (r *Replica) tick() {
	r.diskFull = r.config.Storage.Full()
	r.rounds.full.Store(r.diskFull || r.quorumFull())
	r.tickSnapshot()
	if r.election.Leaderless() == 3*ticksPerTimeout {
		r.config.Logger.Warn("waiting for a quorum: there is no leader, so nothing is served", "voters", r.members().Voters)
		if r.copied != nil {
			r.config.Logger.Warn("this node does not vote, because its directory was moved or copied; start the other voters")
		}
	}
	r.tickLimp()
	if r.role != raft.StateLeader {
		return
	}
	// Its heartbeats would keep the others from electing a leader that can write.
	if len(r.pending) > 0 && r.now-r.pending[0].since > stallTimeouts*r.config.Timeout {
		r.restartRaft("the disk does not complete writes")
		return
	}
	if r.leading() {
		r.tickLease()
	}
	r.leaderTicks++
	r.raft.Tick()
	r.drain()
	if r.leading() {
		r.tickRound()
		for _, id := range r.members().Learners {
			r.limp.TickLearner(r.limpState(), id, r.progress()[id].Match)
		}
		r.tickMembers()
		r.tickTransfer()
	}
	r.tickLoadingLeader()
}

// drain carries out what Raft has ready, and reports whether there was anything.
func (r *Replica) drain() (worked bool) {
	for r.raft != nil && r.raft.HasReady() {
		worked = true
		ready := r.raft.Ready()
		before := r.state
		if h := ready.HardState; !raft.IsEmptyHardState(h) {
			r.state = group.HardState{Term: h.GetTerm(), Vote: h.GetVote(), Commit: h.GetCommit()}
		}
		if before.Term != r.state.Term {
			clear(r.promise.ends)
		}
		if r.lead != nil && r.lead.term != r.state.Term {
			r.depose()
		}
		if s := ready.SoftState; s != nil {
			r.setRole(s.RaftState, s.Lead)
		}
		if r.leading() {
			saveFirst(ready.Messages)
		}
		for _, m := range ready.Messages {
			switch {
			case r.raft == nil:
			case m.GetType() == pb.MsgStorageAppend:
				r.save(m, before.Term != r.state.Term || before.Vote != r.state.Vote)
			case m.GetType() == pb.MsgStorageApply:
				r.deliver(m.GetEntries())
				r.respond(m.GetResponses())
			case m.GetType() == pb.MsgSnap:
				r.sendSnapshot(m)
			case !r.redundant(m) && !r.needless(m):
				r.trimProbe(m)
				r.addLeaseField(m)
				r.config.Host.Send(m)
			}
		}
		for _, read := range ready.ReadStates {
			r.confirmed(read.RequestCtx)
		}
	}
	return worked
}

// saveFirst moves the write of new entries to the front. A round needs the leader's own write and only
// some of the followers', so that write should not wait for the sends.
func saveFirst(messages []*pb.Message) {
	for i, m := range messages {
		if m.GetType() == pb.MsgStorageAppend && len(m.GetEntries()) > 0 {
			copy(messages[1:], messages[:i])
			messages[0] = m
			return
		}
	}
}

// save stores what m asks for. Its responses wait for that write and all earlier ones.
func (r *Replica) save(m *pb.Message, voted bool) {
	w := group.Write{Entries: m.GetEntries(), State: r.state}
	if snapshot := m.GetSnapshot(); !raft.IsEmptySnap(snapshot) {
		checkpoint, err := group.ParseCheckpoint(snapshot.GetData())
		if err != nil {
			r.Stop(err)
			return
		}
		w.Install = &checkpoint
	}
	if len(w.Entries) > 0 || w.Install != nil || voted {
		r.writes++
		w.Number = r.writes
		r.pending = append(r.pending, pendingWrite{number: w.Number, since: r.now})
		r.config.Storage.Save(w)
	}
	if w.Install != nil {
		r.installed(w.Install)
	}
	for _, response := range m.GetResponses() {
		if response.GetType() == pb.MsgVoteResp && !response.GetReject() && response.GetTo() != r.config.ID {
			r.election.Postpone(r.electionState())
		}
	}
	if len(r.pending) == 0 {
		r.respond(m.GetResponses())
		return
	}
	last := &r.pending[len(r.pending)-1]
	if last.responses == nil {
		last.responses = m.GetResponses()
	} else if len(last.responses) < maxResponses || len(w.Entries) > 0 {
		last.responses = append(last.responses, m.GetResponses()...)
	}
}

// maxResponses bounds the messages that wait for one write, while a disk is full or stalled.
const maxResponses = 1024

// deliver takes committed entries. Raft counts them as applied at once; the Table follows
// at its own pace, in table.go.
func (r *Replica) deliver(entries []*pb.Entry) {
	for _, e := range entries {
		if r.raft == nil {
			return
		}
		r.committed = e.GetIndex()
		if e.GetType() == pb.EntryConfChangeV2 {
			r.applyMembership(e)
		}
		if r.lead != nil {
			r.leaderCommitted(e)
		}
	}
}
