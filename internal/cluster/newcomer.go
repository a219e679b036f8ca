package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/storage/store"
)

// A newcomer is a node with an empty directory. It runs the rounds of a founding.Machine.
type newcomer struct {
	*Config
	options storage.Options
	machine founding.Machine
	state   atomic.Pointer[emptyState]
	callers callerList
	sampler seedSampler

	permits    permitHolder
	permit     admin.Permit // under which the machine runs, or the zero value
	heardAllAt time.Time    // by then, the shards of a cluster that has lost shard 0 have called twice

	logged    string     // the last reason
	level     slog.Level // at which it was logged
	quietTill time.Time  // no other reason is logged at that level before then
}

// An emptyState is the answer of a newcomer to every call on the cluster port.
type emptyState struct {
	sender admin.Sender
	err    error
}

// longWait is how long nodes that are started together may wait for each other without a warning.
const longWait = 20 * time.Second

// askingSeeds is the reason to wait until a round has ended.
const askingSeeds = "waiting for an answer from the nodes in --join"

// enter makes an empty directory that of a member. It waits for as long as that takes.
func (c *Config) enter(ctx context.Context, options storage.Options) (*storage.Storage, error) {
	address := cmp.Or(c.Advertise, c.Listen)
	if err := admin.CheckAddress(address); err != nil {
		return nil, fmt.Errorf("%w; set --advertise", err)
	}
	record, err := storage.ReadFounding(options)
	if err == nil && record.Disk == 0 {
		record.Disk = rand.Uint64() | 1
		err = storage.WriteFounding(options, record)
	}
	if err != nil {
		return nil, err
	}
	n := &newcomer{Config: c, options: options, machine: founding.Machine{
		Self:     founding.Node{Process: rand.Uint64() | 1, Disk: record.Disk, Address: address, Memory: c.Memory, MaxVersion: group.MaxVersion},
		Settings: founding.Settings{Voters: c.Bootstrap, MaxItemSize: c.MaxItemSize}, Record: record,
	}}
	if policy := c.Eviction; policy != store.EvictNone {
		n.machine.Settings.Evict = policy.String()
	}
	n.permits.instance, n.permits.own = n.machine.Self.Process, n.machine.Settings
	n.publish(askingSeeds)
	defer transport.Lobby(c.Listener, transport.Options{
		Key: c.Key, Network: c.Network, Identity: group.Identity{Address: address}, Logger: c.Logger, Timeout: c.ElectionTimeout,
		Misdirected: n.callers.add,
	}, n.answerCall)()
	n.heardAllAt = time.Now().Add(min(c.ElectionTimeout, DefaultElectionTimeout) / 2)
	return n.run(ctx)
}

// answerCall answers every call with the node's state, unless it refuses a permit.
func (n *newcomer) answerCall(ctx context.Context, request []byte) []byte {
	call, _ := admin.ParseCall(request) // an invalid one gets the same answer
	q, hasPermit := call.Request.(*admin.PermitRequest)
	if !hasPermit {
		state := n.state.Load()
		return admin.EncodeReply(call, state.sender, nil, admin.Temporary(state.err))
	}
	refusal := n.permits.serve(ctx, *q)
	if refusal == nil && !q.Renew {
		n.Logger.Info("received a permit to found a cluster", "remote", transport.Caller(ctx))
	}
	state := n.state.Load()
	answer := &admin.PermitReply{Accepted: refusal == nil}
	return admin.EncodeReply(call, state.sender, answer, admin.Temporary(cmp.Or(refusal, state.err)))
}

// followPermit restarts the machine if a permit has begun or ended since the last round.
func (n *newcomer) followPermit() {
	current := n.permits.current()
	switch current {
	case n.permit:
	case admin.Permit{}:
		n.Logger.Info("the permit to found a cluster has ended")
		n.machine.Restart(rand.Uint64()|1, n.permits.own)
	default:
		n.machine.Restart(current.Process(), current.Settings)
	}
	if current != n.permit {
		n.permit = current
		n.publish(askingSeeds)
	}
}

func (n *newcomer) run(ctx context.Context) (*storage.Storage, error) {
	began := time.Now()
	for last, since := "", began; ; {
		roundBegan := time.Now()
		s, reason, err := n.round(ctx)
		if s != nil || err != nil {
			return s, err
		}
		cause := n.diagnoseLoopback(ctx, n.machine.Self.Address, n.Join)
		if cause != "" {
			reason += "; " + cause
		}
		if ctx.Err() == nil {
			n.publish(reason)
			n.log(reason, time.Since(began), cause != "")
			if reason != last {
				last, since = reason, time.Now()
			}
		}
		wait := min(n.ElectionTimeout/10+time.Since(since)/10, time.Second)
		if n.permits.current() == (admin.Permit{}) { // the founders are few, and all others wait for them
			wait = max(wait, admin.PollPause(n.sampler.nodes, time.Since(roundBegan)))
		}
		if !chans.Sleep(ctx, wait) {
			return nil, fmt.Errorf("%w while %s", ctx.Err(), cmp.Or(last, "starting"))
		}
	}
}

// publish tells other nodes the Machine's state, which is durable, and everyone what the node waits for.
func (n *newcomer) publish(reason string) {
	guard := n.Guard
	sender := admin.Sender{
		Shard: n.wantedShard(), Empty: new(n.machine.State()),
		Candidate: &admin.Candidate{
			Instance: n.permits.instance, Join: n.Join, EnableShards: n.EnableShards,
			Users: guard.HasUsers(), ClientCA: guard.HasClientCA(),
		},
	}
	n.state.Store(&emptyState{sender, errors.New("the node is not a member of a cluster yet: it is " + reason)})
	if n.Waiting != nil {
		n.Waiting(reason)
	}
}

// log logs a new reason, at growing intervals: the text of a network error can differ each time.
// It warns once the wait is long, or if the node's own settings cause it.
func (n *newcomer) log(reason string, waited time.Duration, misconfigured bool) {
	level := slog.LevelInfo
	if misconfigured || waited >= longWait {
		level = slog.LevelWarn
	}
	isNews := reason != n.logged && time.Now().After(n.quietTill)
	if !isNews && level <= n.level {
		return
	}
	n.logged, n.level = reason, level
	n.quietTill = time.Now().Add(min(waited/2, time.Minute))
	n.Logger.Log(context.Background(), level, "not a member of a cluster yet", "state", reason)
}

// round returns the storage of a member, or what the node waits for.
func (n *newcomer) round(ctx context.Context) (s *storage.Storage, reason string, err error) {
	n.followPermit()
	m := &n.machine
	mayFound := m.Settings.Voters > 0
	if mayFound {
		chans.Sleep(ctx, time.Until(n.heardAllAt))
	}
	replies := n.sampler.ask(ctx, n.Config, m.Self.Address)
	if !mayFound && allRefuse(replies) {
		return nil, "", fmt.Errorf("cannot join the cluster at %s: %w", replies[0].Address, replies[0].Refusal)
	}
	if n.wantedShard() != 0 {
		return n.enterShard(ctx, replies)
	}
	if mayFound {
		replies = append(replies, n.askCallers(ctx, &n.callers)...)
	}
	recalled := chans.InParallel(m.Recalled(), func(other founding.Node) founding.Answer {
		r := n.ask(ctx, other.Address)
		if r.Shard != 0 {
			return founding.Answer{Address: r.Address, Failure: "a node of another shard answers"}
		}
		return r.Answer
	})
	if n.permits.current() != n.permit {
		return nil, askingSeeds, nil
	}
	switch d := m.Step(ofFirstShard(replies), recalled); d.Action {
	case founding.Store:
		return nil, d.Reason, storage.WriteFounding(n.options, m.Record)
	case founding.Found:
		if s, err = storage.Found(n.options, m.Record.Pledge, d.ID); err == nil {
			n.Logger.Info("founded the cluster", "cluster", fmt.Sprintf("%016x", s.Identity().Cluster), "node", d.ID)
		}
		return s, "", err
	case founding.Join:
		s, reason, err = n.join(ctx, d.Members[rand.IntN(len(d.Members))], 0) // any one of them may be cut off from the leader
		if reason != "" && !slices.ContainsFunc(replies, isOfFirstShard) {
			reason += "; only other shards answer, and " + lostShardAdvice
		}
		return s, reason, err
	default:
		return nil, d.Reason, nil
	}
}

// joinTimeouts is how many election timeouts a member has to answer a request for admission.
const joinTimeouts = 15

// join asks a member for admission as a learner. database is that of group.Identity.
func (n *newcomer) join(ctx context.Context, member founding.Answer, database uint64) (s *storage.Storage, reason string, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeouts*n.patience())
	defer cancel()
	waiting := func(cause error) string {
		return fmt.Sprintf("waiting for admission to cluster %016x: %v", member.Cluster, cause)
	}
	if err := n.matchMemory(ctx, member.Address); err != nil {
		return nil, waiting(err), nil
	}
	self := n.machine.Self
	me := group.Member{Address: self.Address, Memory: self.Memory, MaxVersion: self.MaxVersion, Token: self.Process}
	call := admin.Join.NewCall(admin.JoinRequest{Member: me, MaxItemSize: n.MaxItemSize})
	call.Wait = n.ElectionTimeout
	answer, err := n.client(member.Address, member.Cluster).Send(ctx, call)
	a := admin.As[admin.JoinReply](answer)
	switch {
	case err == nil:
		n.Logger.Info("joined the cluster as a learner", "node", a.ID)
		s, err = storage.Create(n.options, group.Identity{
			Cluster: a.Cluster, Node: a.ID, Address: me.Address, MaxItemSize: n.MaxItemSize, Shard: a.Shard, Database: database,
			Restoring: a.Restoring,
		})
		return s, "", err
	case admin.IsRefusal(err):
		return nil, "", fmt.Errorf("cannot join the cluster at %s: %w", member.Address, &transport.Refusal{Text: err.Error()})
	}
	return nil, waiting(err), nil
}
