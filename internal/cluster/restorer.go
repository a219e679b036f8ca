package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"weensydb/internal/cluster/gateway"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/health"
)

const (
	// maxRestoreLanes limits the blocks of a restore that are in flight.
	maxRestoreLanes = 16

	// blockCopies is how many copies of a block a node holds until the shards have stored it.
	blockCopies = 3
)

// A restorer is the latest restore through a node.
type restorer struct {
	mu      sync.RWMutex // guards the rest, during a whole call; a piece locks it for reading
	id      uint64
	attempt uint64 // 0 unless the cluster was founded for it
	lanes   []restoreLane
	loader  *gateway.Loader
}

// A restoreLane joins the pieces of one block at a time.
type restoreLane struct {
	mu        sync.Mutex // guards the rest, during a whole call
	block     []byte     // incomplete
	oversized bool       // it has dropped a part of a block, and takes no more
}

// restore answers a restoreRequest.
func (n *Node) restore(ctx context.Context, q *restoreRequest) answer {
	var begun Begun
	var err error
	if q.Begin != nil {
		begun, err = n.beginRestore(ctx, q.ID, q.Begin)
	} else {
		err = n.continueRestore(ctx, q)
	}
	a := answerWith(err, false)
	a.ID, a.NewTokens, a.Lanes = q.ID, begun.NewTokens, begun.lanes
	return a
}

func (n *Node) beginRestore(ctx context.Context, id uint64, backup *Restore) (Begun, error) {
	r := &n.restorer
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := backup.checkItemSize(n.identity.MaxItemSize); err != nil {
		return Begun{}, err
	}
	memory, loader, err := n.prepareShards(ctx, backup)
	if err != nil {
		return Begun{}, err
	}
	r.id, r.attempt, r.loader = id, backup.Attempt, loader
	r.lanes = make([]restoreLane, n.restoreLanes(backup))
	newTokens := group.Supports(n.view.members().Version, group.NewTokens) && backup.needsNewTokens(memory)
	return Begun{id, newTokens, len(r.lanes)}, nil
}

// restoreLanes returns how many of the backup's largest blocks fit in three quarters of the buffer budget.
func (n *Node) restoreLanes(backup *Restore) int64 {
	block := RestoreBytes + max(backup.Largest, 0)
	fitting := n.config.Engine.Buffers.Limit() / 4 * 3 / (blockCopies * block)
	return min(max(fitting, 1), maxRestoreLanes)
}

var errRestoring = errors.New("the cluster was created for a restore, which has not ended; " + health.RepeatRestore)

// prepareShards checks the shards and raises their counters. It returns their memory for items.
func (n *Node) prepareShards(ctx context.Context, backup *Restore) (memory int64, l *gateway.Loader, err error) {
	switch {
	case backup.Attempt != 0:
		l, err = n.gateway.BeginRestore(ctx, backup.Attempt, backup.After, backup.Slots)
		if err == nil {
			memory, _, err = n.gateway.CheckRoom(backup.Bytes)
		}
	case n.restoring():
		err = errRestoring
	default:
		memory, err = n.gateway.CheckRestore(backup.Bytes)
		if err == nil {
			l, err = n.gateway.BeginRestore(ctx, 0, backup.After, backup.Slots)
		}
	}
	return memory, l, err
}

func (n *Node) continueRestore(ctx context.Context, q *restoreRequest) error {
	r := &n.restorer
	r.mu.RLock()
	defer r.mu.RUnlock()
	switch {
	case r.attempt != 0 && q.ID != r.id:
		return shard.ErrSuperseded
	case q.ID != r.id || r.id == 0:
		return errors.New("the node has restarted, or another restore has begun")
	case q.Lane < 0 || q.Lane >= len(r.lanes):
		return fmt.Errorf("the restore has no lane %d", q.Lane)
	}
	lane := &r.lanes[q.Lane]
	lane.mu.Lock()
	defer lane.mu.Unlock()
	if err := lane.addLocked(q.Piece, n.identity.MaxItemSize+2*RestoreBytes); err != nil || q.More {
		return err
	}
	block := lane.block
	lane.block = nil
	charge := blockCopies * int64(len(block))
	n.config.Engine.Buffers.Force(charge)
	defer n.config.Engine.Buffers.Refund(charge)
	return r.loader.Load(ctx, block)
}

// addLocked adds a piece to the block, and may keep it.
func (l *restoreLane) addLocked(piece []byte, limit int64) error {
	switch {
	case l.oversized || int64(len(l.block)+len(piece)) > limit:
		l.block, l.oversized = nil, true
		return errors.New("a block of the backup is too large")
	case l.block == nil:
		l.block = piece
	default:
		l.block = append(l.block, piece...)
	}
	return nil
}
