package rpc

import (
	"context"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"weensydb/api"
	"weensydb/internal/backend/auth"
	"weensydb/internal/cluster/admin"
)

func serveGetCluster(c *call, _ *api.GetClusterRequest) (*api.GetClusterResponse, error) {
	switch {
	case c.User != nil && !c.grant.Has(auth.Read): // as for /metrics
		return nil, errDenied()
	case c.options.Member == nil:
		return &api.GetClusterResponse{}, nil
	}
	reply, err := c.handler.cluster.Await(c.ctx, func(ctx context.Context) *api.GetClusterResponse {
		return clusterResponse(new(c.options.Member.Survey(ctx)))
	})
	if err != nil {
		return nil, errInterrupted(err)
	}
	return reply, nil
}

func clusterResponse(s *admin.Status) *api.GetClusterResponse {
	reply := &api.GetClusterResponse{ClusterId: s.Cluster, Leader: s.Leader, Warnings: s.Warnings, Notes: s.Notes, LatencyBounds: latencyBounds()}
	for _, n := range s.Nodes {
		node := &api.Node{
			Id: n.ID, Address: text(n.Address), Role: n.Role, Voter: n.Voter, Error: text(n.Error), Ready: n.Ready,
			Term: n.Term, Lag: n.Lag, Position: n.Position, Items: uint64(n.Items), Version: n.Release, Shard: shardID(n.Shard),
			Load: loadOf(n.Load), Slow: text(string(n.Slow)), ConsoleUrl: text(n.Console),
		}
		if p := n.Progress; p != nil {
			node.Activity, node.Progress = p.Activity, float64(p.Done)/float64(max(p.Total, p.Done, 1))
		}
		reply.Nodes = append(reply.Nodes, node)
	}
	for _, shard := range s.Shards {
		reply.Shards = append(reply.Shards, &api.Shard{
			Id: uint32(shard.ID), State: shard.State, Available: shard.Available || shard.Unconfirmed, Leader: shard.Leader,
			Slots: uint32(shard.Slots), Items: uint64(shard.Items), Bytes: uint64(shard.Bytes),
		})
	}
	if b := s.Balance; b != nil {
		reply.Moving, reply.MoveProblem = b.Moving, text(b.Problem)
		if m := b.Move; m != nil {
			reply.Move = &api.Move{Source: uint32(m.From), Target: uint32(m.To), Slots: uint32(m.Slots), CopiedBytes: uint64(m.Done), TotalBytes: uint64(m.Total)}
		}
	}
	return reply
}

func loadOf(l *admin.Load) *api.Load {
	if l == nil {
		return nil
	}
	load := &api.Load{
		StartTime: timestamppb.New(l.Started), Uptime: durationpb.New(l.Uptime), Requests: map[string]*api.Histogram{}, SlowRequests: l.SlowRequests,
		Connections: uint32(l.Connections), MaxConnections: uint32(l.MaxConnections), Hits: l.Hits, Misses: l.Misses,
	}
	for kind, counts := range l.Requests {
		load.Requests[kind] = &api.Histogram{Counts: counts}
	}
	return load
}

func shardID(id *int) *uint32 {
	if id == nil {
		return nil
	}
	return new(uint32(*id))
}
