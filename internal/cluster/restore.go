package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"weensydb/store"
)

// RestoreBytes is how much of a block fits in one call, as JSON.
const RestoreBytes = 704 << 10

// A Restore describes a backup that is to be loaded into an empty cluster with shards.
type Restore struct {
	After   store.Numbers `json:"after"`   // the counters continue after these
	Bytes   int64         `json:"bytes"`   // of its keys and values
	Largest int64         `json:"largest"` // value, in bytes
}

// A restoreRequest begins a restore, or carries a piece of a block.
type restoreRequest struct {
	ID    uint64   `json:"id"`
	Begin *Restore `json:"begin,omitempty"`
	Piece []byte   `json:"piece,omitempty"`
	More  bool     `json:"more,omitempty"` // the block continues
}

// BeginRestore returns the ID for Restore. It changes nothing if the cluster is not empty or too small.
func (a Admin) BeginRestore(ctx context.Context, r Restore) (id uint64, err error) {
	id = rand.Uint64() | 1
	answer, err := exchange(ctx, a.dialer(), a.Addr, 0, &peerCall{Restore: &restoreRequest{ID: id, Begin: &r}})
	if err == nil && answer.ID != id {
		err = errors.New("the node runs a release without shards")
	}
	return id, err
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
	mu    sync.Mutex // guards the rest, during a whole call
	id    uint64
	after store.Numbers
	block []byte // incomplete
}

func (n *Node) restore(ctx context.Context, q *restoreRequest) error {
	r, limit := &n.restorer, n.identity.MaxItemSize
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case q.Begin != nil && q.Begin.Largest > limit:
		return fmt.Errorf("the backup has a value of %d bytes, and the cluster's --max-item-size is %d", q.Begin.Largest, limit)
	case q.Begin != nil:
		err := n.gateway.BeginRestore(ctx, q.Begin.After, q.Begin.Bytes)
		if err == nil {
			r.id, r.after, r.block = q.ID, q.Begin.After, nil
		}
		return err
	case q.ID != r.id || r.id == 0:
		return errors.New("the node has restarted, or another restore has begun")
	case int64(len(r.block)+len(q.Piece)) > limit+2*RestoreBytes:
		r.id, r.block = 0, nil
		return errors.New("a block of the backup is too large")
	}
	if r.block = append(r.block, q.Piece...); q.More {
		return nil
	}
	defer func() { r.block = nil }()
	return n.gateway.Restore(ctx, r.after, r.block)
}
