package raftsim

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/route"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// An op is a request and its result, or a change that a leader made by itself.
type op struct {
	kind  store.Op  // Transact also for a single request on an item
	steps []step    // of Transact
	lock  lock.Op   // of Coordinate; Fence if a transaction has that condition
	timed lock.Kind // in place of lock: a lease has ended
	which int       // lock
	name  int       // of a prepared transaction, from 1
	queue bool      // other requests were waiting for a lock or a message

	number, token, body uint64 // of the grant or the message, as asked for or answered
	ttl                 time.Duration

	status store.Status
	answer lock.Status
	failed int // the step, from 1

	term     uint64
	position uint64 // the last one issued after it
	restsOn  uint64 // the last one that its result reflects
	wrote    bool
	now      int64 // the Table's clock
	latest   int64 // the latest clock of any leader so far

	called, returned int64  // in the order of all such events; returned is 0 without a reply
	termSeen         uint64 // the latest term that had replied when it was called
	sent, replied    time.Duration
	waiter           *store.Coordination

	// Set if it came through a channel:
	origin *request
	by     *route.Leader
	done   func() // passes its result to that
}

// A step is a request on one key.
type step struct {
	op      store.Op
	key     int
	value   uint64
	expiry  int64
	compare uint64 // a CAS token, or 0

	status store.Status
	item   item // as found or left
}

// onMailbox reports whether o is a request on a mailbox.
func (o *op) onMailbox() bool {
	return o.lock == lock.Send || o.lock == lock.Receive || o.lock == lock.Take || o.lock == lock.Ack
}

var verbs = map[store.Op]string{
	store.Get: "get", store.Set: "set", store.Add: "add", store.Incr: "incr", store.Delete: "delete", store.Touch: "touch",
	store.Flush: "flush", store.Commit: "commit", store.Abort: "abort",
}

func (o *op) String() string {
	switch {
	case o.kind == store.Coordinate:
		return fmt.Sprintf("lock request %d on %d with number %d", o.lock, o.which, o.number)
	case o.kind != store.Transact:
		return fmt.Sprint(verbs[o.kind], " ", o.name)
	}
	text := ""
	for _, s := range o.steps {
		if text += fmt.Sprintf("; %s %s", verbs[s.op], keys[s.key]); s.op == store.Set || s.op == store.Add {
			text += fmt.Sprint("=", s.value)
		}
	}
	return text[2:]
}

// A history is all ops of a run, and what is known to be committed.
type history struct {
	ops    []*op // in the order of execution
	events int64
	term   uint64 // the latest that has replied
	latest int64

	first   *snapshot         // of the new cluster
	entries []*pb.Entry       // committed since then
	cursor  group.Cursor      // at the last committed entry
	ends    map[uint64]uint64 // the last committed position of each term
}

func (h *history) event() int64 {
	h.events++
	return h.events
}

// learn reads the entries that a node knows to be committed.
func (h *history) learn(d *disk, commit uint64) *violation {
	if commit <= h.cursor.Index {
		return nil
	}
	entries, err := d.Entries(h.cursor.Index+1, commit+1, math.MaxUint64)
	h.entries = append(h.entries, entries...)
	for i := 0; i < len(entries) && err == nil; i++ {
		err = h.cursor.Apply(nil, entries[i])
		h.ends[h.cursor.Term] = h.cursor.Position
	}
	if err != nil {
		return violated(NoStop, "the committed log of node %d: %v", d.id, err)
	}
	return nil
}

// effective returns the ops that were answered, and the other writes that were committed.
func (h *history) effective() []*op {
	return slices.DeleteFunc(slices.Clone(h.ops), func(o *op) bool {
		return o.returned == 0 && (!o.wrote || o.position > h.ends[o.term])
	})
}

// check verifies that the order of terms, and of execution within each, is a linearization.
func (h *history) check() *violation {
	ops := h.effective()
	slices.SortStableFunc(ops, func(a, b *op) int { return cmp.Compare(a.term, b.term) })
	if v := checkRequests(ops); v != nil {
		return v
	}
	var m model
	for _, o := range ops {
		var v *violation
		switch {
		case o.position > h.ends[o.term]:
			v = violated(Linearizable, "the reply depends on a write that was never committed")
		case o.term < o.termSeen:
			v = violated(Linearizable, "it was sent after a reply in term %d", o.termSeen)
		default:
			m, v = m.apply(o)
		}
		if v != nil {
			return violated(v.invariant, "%v, at %v in term %d: %s", o, o.sent, o.term, v.reason)
		}
	}
	return nil
}

// A tap is the Table's log. It adds to the history what a leader logs without a request.
type tap struct {
	*replica.Rounds
	node     *node
	term     uint64 // 0 after Deposed
	position uint64 // the last one issued
}

func (t *tap) Append(room store.Reservation, r *store.Record) uint64 {
	t.position = t.Rounds.Append(room, r)
	var o *op
	switch e := &r.Effects[0]; {
	case e.Kind == store.FlushIt:
		o = &op{kind: store.Flush}
	case e.Lock != nil && (e.Lock.Kind == lock.Expired || e.Lock.Kind == lock.Returned):
		o = &op{kind: store.Coordinate, timed: e.Lock.Kind, which: slices.Index(locks, e.Lock.Names[0]), number: e.Lock.Number}
	default:
		return t.position
	}
	t.node.begin(o)
	t.node.record(o)
	o.wrote = true
	return t.position
}
