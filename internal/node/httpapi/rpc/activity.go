package rpc

import (
	"context"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"weensydb/api"
	"weensydb/internal/backend/activity"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/wire"
)

// jsonGrowth is the largest factor by which JSON lengthens a user name or a prefix.
const jsonGrowth = 2

func serveGetActivity(c *call, _ *api.GetActivityRequest) (*api.GetActivityResponse, error) {
	if err := c.checkRights(wire.Stats); err != nil {
		return nil, err
	}
	reply, err := c.handler.activity.Await(c.ctx, c.options.surveyActivity)
	if err != nil {
		return nil, errInterrupted(err)
	}
	rows := len(reply.Nodes) + len(reply.Users) + len(reply.Quotas) + len(reply.HotKeys)
	return reply, c.reserve(replyCopies * (rows*itemOverhead + jsonGrowth*proto.Size(reply)))
}

func (o *Options) surveyActivity(ctx context.Context) *api.GetActivityResponse {
	reply := &api.GetActivityResponse{Time: timestamppb.Now()}
	var sources []activity.Source
	sharded := o.Member != nil && o.Member.Status().Shard != nil
	for _, n := range o.Activity(ctx) {
		if o.Member != nil {
			reply.Nodes = append(reply.Nodes, coverageOf(&n, sharded))
		}
		if n.Report != nil {
			sources = append(sources, activity.Source{Report: n.Report, Shard: n.Shard, Leads: n.Role == admin.Leader})
		}
	}
	merged := activity.Merge(sources)
	if o.Rules.DisableDump {
		merged.HotKeys = nil
	}
	addActivity(reply, &merged)
	return reply
}

func coverageOf(n *activity.Answer, sharded bool) *api.NodeCoverage {
	node := &api.NodeCoverage{Id: n.ID, Address: text(n.Address), Error: text(n.Error)}
	node.ListingDisabled = n.Report != nil && n.Report.HidesKeys
	if sharded {
		node.Shard = shardID(&n.Shard)
	}
	return node
}

func addActivity(reply *api.GetActivityResponse, r *activity.Report) {
	reply.MoreUsers = r.MoreUsers
	for _, u := range r.Users {
		reply.Users = append(reply.Users, &api.UserLoad{
			Name: text(string(u.Name)), Connections: uint64(u.Connections), Requests: u.Requests,
			ReceivedBytes: u.BytesRead, SentBytes: u.BytesWritten, RefusedConnections: u.RefusedConnections,
		})
	}
	for _, q := range r.Quotas {
		reply.Quotas = append(reply.Quotas, &api.QuotaUsage{
			Prefix: q.Prefix, Shard: uint32(q.Shard), LimitBytes: uint64(q.Size), UsedBytes: uint64(q.Used),
			UnevictableBytes: uint64(q.Unevictable), Counting: q.Counting,
			TotalUsedBytes: uint64(q.Total), RefusedWrites: q.Refused, Evictions: q.Evictions,
		})
	}
	for _, k := range r.HotKeys {
		reply.HotKeys = append(reply.HotKeys, &api.KeyLoad{Key: k.Key, Requests: k.Requests, Rate: k.Rate})
	}
}
