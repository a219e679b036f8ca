package rpc

import (
	"cmp"
	"math"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/counters"
	"weensydb/internal/backend/health"
	"weensydb/internal/base/version"
	"weensydb/internal/wire"
)

// The calls of StatusService do not use call.authorize, so they stay out of the statistics that they report.

func serveGetSession(c *call, _ *api.GetSessionRequest) (*api.GetSessionResponse, error) {
	o := c.options
	reply := &api.GetSessionResponse{
		Rights: (auth.Read | auth.Write | auth.Admin).Names(), Version: version.String(),
		Cache: o.Rules.Cache, ListingDisabled: o.Rules.DisableDump, MaxItemSize: uint32(o.Rules.MaxItemSize),
		Time: timestamppb.New(o.Now()),
	}
	if o.Member != nil {
		status := o.Member.Status()
		reply.Node, reply.Shard = status.ID, shardID(status.Shard)
	}
	grant := c.grant
	if c.User == nil {
		grant = &auth.Grant{Rights: auth.Read}
	}
	if grant.Has(auth.Read) {
		conditions := o.Health.Report().Visible(grant)
		reply.Conditions, reply.Causes = healthConditions(conditions), healthConditions(health.Causes(conditions))
	}
	if c.User == nil {
		return reply, nil
	}
	if c.grant == nil { // a reload has just removed the user
		return nil, errDenied()
	}
	reply.User, reply.Rights = text(c.User.Name), c.grant.Rights.Names()
	for _, prefix := range c.grant.Prefixes {
		reply.Prefixes = append(reply.Prefixes, []byte(prefix))
	}
	return reply, nil
}

func healthConditions(conditions []health.Condition) (all []*api.HealthCondition) {
	for _, c := range conditions {
		all = append(all, &api.HealthCondition{Name: c.Name, Severity: c.Severity, Where: c.Where, Summary: text(c.Summary), Advice: c.Advice})
	}
	return all
}

func serveGetStatus(c *call, _ *api.GetStatusRequest) (*api.GetStatusResponse, error) {
	if err := c.checkRights(wire.Position); err != nil { // the same rule as "stats" without an argument
		return nil, err
	}
	position, err := c.host.Position(c.ctx)
	if err != nil && !c.limits.Cache {
		return nil, watchError(err)
	}
	stats := &backend.Query{Kind: backend.Stats}
	id, err := c.identity()
	if err := cmp.Or(err, c.ask(stats)); err != nil {
		return nil, err
	}
	table, totals, since := &stats.Stats, c.host.Stats.Totals(c.limits.Gate.Totals()), c.host.Stats.Started
	reply := &api.GetStatusResponse{
		StartTime: timestamppb.New(since), Uptime: durationpb.New(time.Since(since)), Position: position, Identity: wire.FormatIdentity(id.Database),
		Requests: map[string]*api.Histogram{}, Hits: table.GetHits, Misses: table.GetMisses,
		Evictions: table.Evictions, EvictionPolicy: table.Eviction.String(), SlowRequests: totals.SlowRequests,
		Items: uint64(table.Items), ItemBytes: uint64(table.Live), MemoryBytes: uint64(table.Bytes), MemoryLimitBytes: uint64(table.Limit),
		Connections: uint32(totals.Connections), MaxConnections: uint32(totals.MaxConnections),
		Locks: uint32(table.Locks.Grants), Waiters: uint32(table.Locks.Waiters), Mailboxes: uint32(table.Locks.Mailboxes),
		Messages: uint32(table.Locks.Messages), PreparedTransactions: uint32(table.Prepared),
	}
	used, capacity := health.Memory(table)
	reply.DataBytes, reply.DataCapacityBytes = uint64(used), uint64(capacity)
	for kind, latency := range totals.Latency {
		reply.Requests[kind] = &api.Histogram{Counts: latency.Counts[:]}
	}
	reply.LatencyBounds = latencyBounds()
	return reply, nil
}

func latencyBounds() (bounds []*durationpb.Duration) {
	for _, bound := range counters.Bounds {
		bounds = append(bounds, durationpb.New(bound))
	}
	return bounds
}

func serveListHotKeys(c *call, _ *api.ListHotKeysRequest) (*api.ListHotKeysResponse, error) {
	if err := c.checkKeyStatistics(); err != nil {
		return nil, err
	}
	keys, window, _ := c.host.Stats.Hot.Top(time.Since(counters.Epoch))
	reply := &api.ListHotKeysResponse{Window: durationpb.New(window)}
	for _, k := range keys {
		reply.Keys = append(reply.Keys, &api.HotKey{Key: k.Key, Requests: uint64(k.Samples * counters.SampleInterval)})
	}
	return reply, nil
}

func serveListSlowRequests(c *call, _ *api.ListSlowRequestsRequest) (*api.ListSlowRequestsResponse, error) {
	if err := c.checkKeyStatistics(); err != nil {
		return nil, err
	}
	slow := &c.host.Stats.Slow
	reply, size := &api.ListSlowRequestsResponse{Threshold: durationpb.New(c.host.Stats.SlowThreshold)}, 0
	for e, n := slow.UpTo(math.MaxInt); n > 0; e, n = slow.UpTo(n - 1) {
		size += 2*itemOverhead + len(e.Key)
		request := &api.SlowRequest{
			Id: uint64(n), EndTime: timestamppb.New(e.Ended), Duration: durationpb.New(e.Duration), FsyncWait: durationpb.New(e.FsyncWait),
			Requests: e.Requests, Commands: e.Commands(), Key: []byte(e.Key), Client: text(e.Remote), User: text(e.User),
		}
		if e.ForwardWait > 0 {
			request.ForwardWait = durationpb.New(e.ForwardWait)
		}
		reply.Requests = append(reply.Requests, request)
	}
	return reply, c.reserve(replyCopies * size)
}

// checkKeyStatistics applies the rule of "stats hotkeys" and "stats slowlog".
func (c *call) checkKeyStatistics() error {
	return cmp.Or(c.checkRights(wire.Stats), c.checkEnabled(wire.ListKeys))
}
