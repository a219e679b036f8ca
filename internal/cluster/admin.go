package cluster

import (
	"context"
	"errors"

	"weensydb/internal/cluster/transport"
)

// ErrRemoved is why a node stops when it is no longer a member.
var ErrRemoved = errors.New("this node was removed from the cluster")

// An Admin administers a cluster through the peer port of any node, which forwards changes to
// the leader.
type Admin struct {
	Addr string
	Key  *transport.Key
}

// Status describes every member. It works without a quorum.
func (a Admin) Status(ctx context.Context) (Status, error) { panic("todo") }

// Transfer makes another voter the leader, and returns it. With 0 the leader chooses.
func (a Admin) Transfer(ctx context.Context, to uint64) (leader uint64, err error) { panic("todo") }

// Remove removes a node. A learner that has caught up takes a voter's place; if there is none,
// another voter becomes a learner, so that the number of voters stays odd.
func (a Admin) Remove(ctx context.Context, id uint64) error { panic("todo") }

// Upgrade commits the newest format version that every member supports.
func (a Admin) Upgrade(ctx context.Context) (from, to int, err error) { panic("todo") }
