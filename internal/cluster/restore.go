package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"weensydb/internal/cluster/gateway"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/health"
	"weensydb/internal/slot"
	"weensydb/store"
)

// RestoreBytes is how much of a block fits in one call, as JSON.
const RestoreBytes = 704 << 10

// A Restore describes a backup that is to be loaded into an empty cluster with shards.
type Restore struct {
	After   store.Numbers `json:"after"`   // the counters continue after these
	Bytes   int64         `json:"bytes"`   // of its keys and values
	Largest int64         `json:"largest"` // value, in bytes

	// Estimates of the memory, in bytes. Releases before 0.5.0 neither send nor read them.
	Slots  []int64 `json:"slots,omitempty"`  // of each slot, without Tokens
	Tokens int64   `json:"tokens,omitempty"` // what the items need in addition to keep their CAS tokens

	Attempt uint64 `json:"attempt,omitempty"` // set by Creation.BeginLoad; 0 if the cluster is not restoring
}

// Estimates of the memory of an item, in bytes. See store/item.go.
const (
	itemOverhead = 32 // its header and its place in the index
	expiryBytes  = 6
	tokenBytes   = 8
)

// AddItem counts an item of the backup.
func (r *Restore) AddItem(e *store.Effect) {
	bytes := int64(len(e.Key) + e.ValueLen())
	r.Bytes += bytes
	r.Largest = max(r.Largest, int64(e.ValueLen()))
	if e.Item.Expiry == store.Never {
		r.Tokens += tokenBytes
	} else { // it has room for a token anyway
		bytes += expiryBytes + tokenBytes
	}
	r.addToSlot(slot.Of(e.Key), bytes+itemOverhead)
}

// AddMessage counts a message of the backup. Like slot 0, it belongs to shard 0.
func (r *Restore) AddMessage(body []byte) {
	r.Bytes += int64(len(body))
	r.addToSlot(0, int64(len(body))+itemOverhead)
}

func (r *Restore) addToSlot(s int, bytes int64) {
	if r.Slots == nil {
		r.Slots = make([]int64, slot.Count)
	}
	r.Slots[s] += bytes
}

// needsNewTokens reports whether keeping the CAS tokens may be what prevents the items from fitting in memory.
// Where they were written, most items had their position as the token, which takes no memory.
func (r *Restore) needsNewTokens(memory int64) bool {
	needed := r.Tokens
	for _, bytes := range r.Slots {
		needed += bytes
	}
	return needed > memory/8*7 && r.Tokens > memory/256
}

// A Begun is a restore that has begun.
type Begun struct {
	ID uint64 // for Admin.Restore

	// NewTokens asks for items with FreshCAS and position 0, which get new CAS tokens.
	NewTokens bool
}

// A restoreRequest begins a restore, or carries a piece of a block.
type restoreRequest struct {
	ID    uint64   `json:"id"`
	Begin *Restore `json:"begin,omitempty"`
	Piece []byte   `json:"piece,omitempty"`
	More  bool     `json:"more,omitempty"` // the block continues
}

// BeginRestore changes nothing if the cluster is not empty or too small.
func (a Admin) BeginRestore(ctx context.Context, r Restore) (Begun, error) {
	id := rand.Uint64() | 1
	answer, err := exchange(ctx, a.dialer(), a.Addr, 0, &peerCall{Restore: &restoreRequest{ID: id, Begin: &r}})
	if err == nil && answer.ID != id {
		err = errors.New("the node runs a release without shards")
	}
	return Begun{id, answer.NewTokens}, err
}

// Restore passes a block to gateway.Gateway.Restore. It may exceed RestoreBytes by one item.
func (a Admin) Restore(ctx context.Context, id uint64, block []byte) (err error) {
	for len(block) > 0 && err == nil {
		n := min(len(block), RestoreBytes)
		_, err = exchange(ctx, a.dialer(), a.Addr, 0, &peerCall{Restore: &restoreRequest{ID: id, Piece: block[:n], More: n < len(block)}})
		block = block[n:]
	}
	return err
}

// A restorer is the latest restore through a node.
type restorer struct {
	mu      sync.Mutex // guards the rest, during a whole call
	id      uint64
	after   store.Numbers
	block   []byte           // incomplete
	attempt *gateway.Attempt // nil unless the cluster was founded for it
}

// restore answers a restoreRequest.
func (n *Node) restore(ctx context.Context, q *restoreRequest) answer {
	n.restorer.mu.Lock()
	defer n.restorer.mu.Unlock()
	var newTokens bool
	var err error
	if q.Begin != nil {
		newTokens, err = n.beginRestoreLocked(ctx, q.ID, q.Begin)
	} else {
		err = n.continueRestoreLocked(ctx, q)
	}
	a := answerWith(err, false)
	a.ID, a.NewTokens = q.ID, newTokens
	return a
}

func (n *Node) beginRestoreLocked(ctx context.Context, id uint64, backup *Restore) (newTokens bool, err error) {
	if err := backup.checkItemSize(n.identity.MaxItemSize); err != nil {
		return false, err
	}
	memory, attempt, err := n.prepareShards(ctx, backup)
	if err != nil {
		return false, err
	}
	r := &n.restorer
	r.id, r.after, r.block, r.attempt = id, backup.After, nil, attempt
	return group.Supports(n.view.members().Version, group.NewTokens) && backup.needsNewTokens(memory), nil
}

func (r *Restore) checkItemSize(limit int64) error {
	if r.Largest > limit {
		return fmt.Errorf("the backup has a value of %d bytes, and the cluster's --max-item-size is %d",
			r.Largest, limit)
	}
	return nil
}

var errRestoring = errors.New("the cluster was created for a restore, which has not ended; " + health.RepeatRestore)

// prepareShards checks the shards and raises their counters. It returns their memory for items, and nil unless the
// backup has an Attempt.
func (n *Node) prepareShards(ctx context.Context, backup *Restore) (memory int64, a *gateway.Attempt, err error) {
	switch {
	case backup.Attempt != 0:
		if a, err = n.gateway.BeginAttempt(ctx, backup.Attempt, backup.After, backup.Slots); err == nil {
			memory, _, err = n.gateway.CheckRoom(backup.Bytes)
		}
	case n.restoring():
		err = errRestoring
	default:
		if memory, err = n.gateway.CheckRestore(backup.Bytes); err == nil {
			err = n.gateway.BeginRestore(ctx, backup.After, backup.Slots)
		}
	}
	return memory, a, err
}

func (n *Node) continueRestoreLocked(ctx context.Context, q *restoreRequest) error {
	r, limit := &n.restorer, n.identity.MaxItemSize
	switch {
	case r.attempt != nil && q.ID != r.id:
		return shard.ErrSuperseded
	case q.ID != r.id || r.id == 0:
		return errors.New("the node has restarted, or another restore has begun")
	case int64(len(r.block)+len(q.Piece)) > limit+2*RestoreBytes:
		r.id, r.block, r.attempt = 0, nil, nil
		return errors.New("a block of the backup is too large")
	}
	if r.block = append(r.block, q.Piece...); q.More {
		return nil
	}
	defer func() { r.block = nil }()
	if r.attempt != nil {
		return r.attempt.Restore(ctx, r.block)
	}
	return n.gateway.Restore(ctx, r.after, r.block)
}
