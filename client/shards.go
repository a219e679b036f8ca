package client

import (
	"context"
	"math"
	"slices"
	"sync/atomic"

	"weensydb/internal/base/slot"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// A shardRouter sends calls straight to the leaders of a database's shards. It only saves a hop: every
// node serves every key, so its map may be outdated, and a shard without a known leader is reached
// through the Client's own connections.
type shardRouter struct {
	client   *Client
	database uint64
	life     context.Context // ends with the Client, or when that reaches another database
	end      context.CancelFunc

	slots   atomic.Pointer[slotMap]                        // never nil
	leaders [math.MaxUint8 + 1]atomic.Pointer[shardLeader] // the latest of each shard, or nil
}

// A slotMap has the owners of one version of the catalog. It is immutable.
type slotMap struct {
	version uint64
	owners  [slot.Count]uint8
	shards  []uint8 // that own a slot
}

// followShards starts, replaces or stops the shardRouter to suit the database that n has reached.
func (cl *Client) followShards(n *conn) {
	if old := cl.shards.Load(); old != nil && old.database != n.database {
		old.end()
		cl.shards.CompareAndSwap(old, nil)
	}
	if !n.sharded || !cl.leader.IsList() {
		return
	}
	r := &shardRouter{client: cl, database: n.database}
	r.life, r.end = context.WithCancel(cl.life)
	r.slots.Store(&slotMap{shards: []uint8{0}})
	if !cl.shards.CompareAndSwap(nil, r) {
		r.end()
		return
	}
	for _, addr := range handshake.Split(cl.config.Addr) {
		cl.lanes.Go(func() { r.follow(addr) })
	}
}

// queueOf returns the queue for the calls to a shard.
func (cl *Client) queueOf(shard uint8) *callQueue {
	if r := cl.shards.Load(); r != nil {
		if l := r.leaders[shard].Load(); l.active() {
			return &l.callQueue
		}
	}
	return &cl.callQueue
}

// shardOf returns the shard that owns all of keys, or else 0, which coordinates.
func (cl *Client) shardOf(keys ...string) (shard uint8) {
	r := cl.shards.Load()
	if r == nil {
		return 0
	}
	m := r.slots.Load()
	for i, key := range keys {
		owner := m.owners[slot.Of([]byte(key))]
		if i > 0 && owner != shard {
			return 0
		}
		shard = owner
	}
	return shard
}

// shardOfSteps is shardOf for a transaction. Locks and mailboxes are on shard 0.
func (cl *Client) shardOfSteps(steps []lowlevel.Step) (shard uint8) {
	for i := range steps {
		s := &steps[i]
		owner := cl.shardOf(s.Key)
		apart := i > 0 && (owner != shard || cl.stampsSpanSlots(steps[0].Key, s.Key))
		if s.Kind.Named() || apart {
			return 0
		}
		shard = owner
	}
	return shard
}

// stampsSpanSlots reports whether a write of both keys needs shard 0, which keeps the results of such stamps.
func (cl *Client) stampsSpanSlots(a, b string) bool {
	return !cl.unstamped.Load() && slot.Of([]byte(a)) != slot.Of([]byte(b))
}

// complete reports whether every shard with slots has a known leader.
func (r *shardRouter) complete() bool {
	return !slices.ContainsFunc(r.slots.Load().shards, func(shard uint8) bool { return !r.leaders[shard].Load().active() })
}

// ask returns the shard of a node and whether it leads. It adopts a leader's map even if the version is
// lower, because a recovery can lower it. Leaders disagree only briefly.
func (r *shardRouter) ask(n *conn) (shard uint8, leads bool, err error) {
	var reply wire.Reply
	if err := n.Ask(protocol.AppendShards(nil, r.slots.Load().version), &reply); err != nil {
		return 0, false, err
	} else if reply.Kind != wire.ReplyShard {
		return 0, false, unexpected(&reply)
	}
	shard, leads = uint8(reply.Number), string(reply.Data) == "leader"
	m, err := n.readSlots(reply.ID)
	if m != nil && leads {
		r.slots.Store(m)
	}
	return shard, leads, err
}

// readSlots reads ranges that cover all slots in order. It returns nil if the reply has none.
func (n *conn) readSlots(version uint64) (m *slotMap, err error) {
	for next := uint64(0); ; {
		var r wire.Reply
		switch err := n.Next(&r); {
		case err != nil:
			return nil, err
		case r.Kind == wire.ReplyEnd && (next == 0 || next == slot.Count):
			return m, nil
		case r.Kind != wire.ReplySlots || r.ID != next:
			return nil, unexpected(&r)
		case m == nil:
			m = &slotMap{version: version}
		}
		owner := uint8(r.Number)
		for ; next <= r.ID2; next++ {
			m.owners[next] = owner
		}
		if !slices.Contains(m.shards, owner) {
			m.shards = append(m.shards, owner)
		}
	}
}
