package cluster

import (
	"context"

	"weensydb/internal/cluster/relay"
	"weensydb/internal/direct"
)

// Front returns what routes the node's clients.
func (n *Node) Front() *relay.Front { return n.front }

// Limits returns the limits on connections and requests, which apply in any role.
func (n *Node) Limits() direct.Limits {
	c := &n.config.Server
	return direct.Limits{DisableDump: c.DisableDump, MaxItemSize: c.MaxItemSize, RequestTimeout: c.RequestTimeout, WriteTimeout: c.WriteTimeout, Gate: c.Gate}
}

// Survey describes every member. It works without a quorum.
func (n *Node) Survey(ctx context.Context) Status { return n.survey(ctx) }
