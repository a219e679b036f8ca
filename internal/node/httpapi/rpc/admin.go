package rpc

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/audit"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/wire"
)

// administer runs an action that needs the admin right.
func (c *call) administer(a audit.Action, run func() error) error {
	if err := c.checkRights(wire.Snapshot); err != nil {
		return err
	}
	c.setWriteDeadline(false)
	defer c.setWriteDeadline(true)
	return c.audited(a, run)
}

func serveTakeSnapshot(c *call, _ *api.TakeSnapshotRequest) (*api.TakeSnapshotResponse, error) {
	result := &snapshotResult{done: make(chan struct{})}
	return &result.reply, c.administer(c.action("snapshot"), func() error {
		if err := c.needLog("snapshots"); err != nil {
			return err
		}
		c.host.Snapshot(backend.Transfer{Receiver: result})
		if cause := c.interruption(c.ctx, result.done); cause != nil {
			return errUnknown(errInterrupted(cause))
		}
		return result.err
	})
}

// A snapshotResult is the backend.Receiver of a snapshot whose bytes stay on the server.
type snapshotResult struct {
	done  chan struct{} // closed when reply or err is set
	reply api.TakeSnapshotResponse
	err   error
}

func (r *snapshotResult) Announce(position uint64, size int64) {
	r.reply.Position, r.reply.Bytes = position, uint64(size)
	close(r.done)
}

// Fail reports an unknown outcome, because a lost leader or some of the shards may have finished.
func (r *snapshotResult) Fail(line string) {
	r.err = errUnknown(failure(api.Reason_REASON_UNAVAILABLE, "%s", text(strings.TrimPrefix(line, "SERVER_ERROR "))))
	close(r.done)
}

func (*snapshotResult) Put([]byte) bool { return false }
func (*snapshotResult) Done()           {}

func serveTransferLeadership(c *call, m *api.TransferLeadershipRequest) (*api.TransferLeadershipResponse, error) {
	action := c.action("transfer-leadership", slog.Uint64("to", m.Node), slog.Int("to_shard", int(m.GetShard())))
	return &api.TransferLeadershipResponse{}, c.administer(action, func() error {
		if c.options.Member == nil {
			return errInvalid("the server is a single node")
		}
		if reason := c.options.Member.NotReady(); reason != "" {
			return failure(api.Reason_REASON_UNAVAILABLE, "this node is not ready: %s", reason)
		}
		if err := checkSuccessor(c.options.Member.Survey(c.ctx), m); err != nil {
			return err
		}
		err := c.options.Member.TransferLeadership(c.ctx, int(m.GetShard()), m.Node)
		if errors.Is(err, admin.ErrUnprotected) {
			return failure(api.Reason_REASON_DENIED, "%v", err)
		} else if err != nil {
			return errUnknown(failure(api.Reason_REASON_UNAVAILABLE, "%v", err))
		}
		return nil
	})
}

// A Member is a node of a cluster, as *cluster.Node implements it.
type Member interface {
	NotReady() string
	Status() admin.NodeStatus
	Survey(ctx context.Context) admin.Status
	TransferLeadership(ctx context.Context, shard int, to uint64) error
}

// checkSuccessor refuses a transfer that cannot succeed. Once one is sent, a failure has an unknown outcome.
func checkSuccessor(status admin.Status, m *api.TransferLeadershipRequest) error {
	group := status.Of(int(m.GetShard()))
	i := slices.IndexFunc(group.Nodes, func(n admin.NodeStatus) bool { return n.ID == m.Node && n.Voter })
	switch {
	case m.Shard == nil && len(status.Shards) > 1:
		return errInvalid("the cluster has several shards, each with its own node IDs: set shard")
	case len(group.Nodes) == 0:
		return errInvalid("the cluster has no shard %d", m.GetShard())
	case group.Leader == 0:
		return failure(api.Reason_REASON_UNAVAILABLE, "no leader is reachable")
	case i < 0:
		return errInvalid("node %d is not a voter", m.Node)
	case group.Nodes[i].Role == admin.Unreachable:
		return failure(api.Reason_REASON_UNAVAILABLE, "node %d is unreachable", m.Node)
	}
	return nil
}
