package cluster

import (
	"context"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/engine"
)

// SnapshotProgress implements backend.SnapshotMeter. A request may wait for the snapshots of any nodes, and for a
// move.
func (b *memberBackend) SnapshotProgress(ctx context.Context) uint64 {
	status := b.node.surveyWith(ctx, admin.DescribeRequest{Captured: true}, nil)
	sum := movedBytesOf(status)
	for _, n := range status.Nodes {
		sum += n.Captured
	}
	return sum
}

// movedBytes implements gateway.Config.MovedBytes.
func (n *Node) movedBytes(ctx context.Context) uint64 {
	status := n.surveyWith(ctx, admin.DescribeRequest{}, nil)
	return movedBytesOf(status)
}

func movedBytesOf(s admin.Status) uint64 {
	if s.Balance == nil {
		return 0
	}
	return s.Balance.MovedBytes
}

// captured returns NodeStatus.Captured. Snapshots for which no client waits must not hide that another node is stuck.
func (n *Node) captured(ctx context.Context) (bytes uint64) {
	if n.snapshotWaiters.Load() > 0 {
		n.table.withEngine(func(e *engine.Engine) { bytes = e.SnapshotProgress(ctx) })
	}
	return bytes
}

// awaitSnapshot takes a snapshot for a client. It returns interrupted if ctx ends or the node stops first.
func (n *Node) awaitSnapshot(ctx context.Context, interrupted error) error {
	n.snapshotWaiters.Add(1)
	defer n.snapshotWaiters.Add(-1)
	err, ok := await(ctx, n, n.replica.Snapshot)
	if !ok {
		return interrupted
	}
	return err
}
