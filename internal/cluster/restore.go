package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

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
	ID uint64

	// NewTokens asks for items with FreshCAS and position 0, which get new CAS tokens.
	NewTokens bool

	// lanes is how many blocks the node takes at a time. It is 0 from a release before 0.6.0, which takes one, only
	// within the JSON, and needs a connection for each call.
	lanes int
}

// A restoreRequest begins a restore, or carries a piece of a block.
type restoreRequest struct {
	ID    uint64   `json:"id"`
	Begin *Restore `json:"begin,omitempty"`
	Lane  int      `json:"lane,omitempty"`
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
	return Begun{id, answer.NewTokens, answer.Lanes}, err
}

func (r *Restore) checkItemSize(limit int64) error {
	if r.Largest > limit {
		return fmt.Errorf("the backup has a value of %d bytes, and the cluster's --max-item-size is %d",
			r.Largest, limit)
	}
	return nil
}
