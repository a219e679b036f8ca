package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"weensydb/internal/backend/health"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/replica"
)

// TransferLeadership makes a voter the leader of its shard, for a client. A cluster without shards is shard 0.
func (n *Node) TransferLeadership(ctx context.Context, shard int, to uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 3*n.config.leaderWait())
	defer cancel()
	call := admin.ChangeCall(replica.Request{Kind: replica.Transfer, ID: to})
	call.Shard, call.ForClient = &shard, new(n.config.protection())
	_, err := n.admin.run(ctx, call)
	if err != nil && ctx.Err() != nil && !errors.Is(err, admin.ErrUnprotected) {
		return errors.New("the leader did not confirm the transfer in time")
	}
	return err
}

// protection returns how this node checks its clients.
func (c *Config) protection() health.Protection {
	guard := c.Guard
	return health.Protection{Users: guard.HasUsers(), ClientCA: guard.HasClientCA()}
}

// requiredProtection returns the checks that any node is known to make.
func (n *Node) requiredProtection() health.Protection {
	return n.config.protection().With(n.view.peerProtection()).With(n.health.shardProtection())
}

// checkProtection refuses a call for a client of a node with the protection p, if that node would
// let in someone whom another keeps out. The call has the cluster key, so nothing else checks it.
func (n *Node) checkProtection(p health.Protection) error {
	if flag := p.Lacks(n.requiredProtection()); flag != "" {
		return fmt.Errorf("%w: it has no %s, unlike other nodes", admin.ErrUnprotected, flag)
	}
	return nil
}

// refusedSurvey rewords the error of a peer's checkProtection. A survey lists it beside that peer, where
// "this node" would name the wrong one.
func refusedSurvey(ownAddress, refusal string) error {
	reason := strings.TrimPrefix(refusal, admin.ErrUnprotected.Error()+": ")
	return fmt.Errorf("the node that you are connected to, %s, was refused because %s", ownAddress, reason)
}

// peerProtection returns the checks that any member has reported.
func (v *view) peerProtection() (all health.Protection) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, m := range v.membership.Members {
		all = all.With(v.peer(m.ID).last.Protection())
	}
	return all
}
