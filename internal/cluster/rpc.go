package cluster

import (
	"context"

	"weensydb/internal/cluster/relay"
	"weensydb/server"
)

// Front returns what routes the node's clients.
func (n *Node) Front() *relay.Front { return n.front }

// ServerConfig returns the limits on connections and requests, which apply in any role.
func (n *Node) ServerConfig() *server.Config { return &n.config.Server }

// Survey describes every member. It works without a quorum.
func (n *Node) Survey(ctx context.Context) Status { return n.survey(ctx) }
