package rpc

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"weensydb/api"
	"weensydb/internal/auth"
	"weensydb/internal/counters"
	"weensydb/internal/version"
	"weensydb/wire"
)

// statusService does not use call.authorize, so its calls stay out of the statistics that it reports.
type statusService struct{ surveys *surveyor }

func (statusService) GetSession(ctx context.Context, _ *api.GetSessionRequest) (*api.GetSessionResponse, error) {
	return unary(ctx, func(c *call) (*api.GetSessionResponse, error) {
		o := c.options
		reply := &api.GetSessionResponse{
			Rights: (auth.Read | auth.Write | auth.Admin).Names(), Version: version.String(),
			Cache: o.Cache, ListingDisabled: o.DisableDump, MaxItemSize: uint32(o.MaxItemSize), Node: o.Node,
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
	})
}

func (statusService) GetStatus(ctx context.Context, _ *api.GetStatusRequest) (*api.GetStatusResponse, error) {
	return unary(ctx, func(c *call) (*api.GetStatusResponse, error) {
		if !c.host.Permits(c.grant, wire.Position) { // the same rule as "stats" without an argument
			return nil, errDenied()
		}
		position, err := c.host.Engine().Position(c.ctx)
		if err != nil && !c.limits.Cache {
			return nil, watchError(err)
		}
		table := c.host.Engine().Stats()
		totals, since := c.host.Counters()
		reply := &api.GetStatusResponse{
			StartTime: timestamppb.New(since), Uptime: durationpb.New(time.Since(since)), Position: position, Identity: c.identity(),
			Requests: map[string]*api.Histogram{}, Hits: table.GetHits, Misses: table.GetMisses,
			Evictions: table.Evictions, SlowRequests: totals.SlowRequests,
			Items: uint64(table.Items), ItemBytes: uint64(table.Live), MemoryBytes: uint64(table.Bytes), MemoryLimitBytes: uint64(table.Limit),
			Connections: uint32(totals.Connections), MaxConnections: uint32(totals.MaxConnections),
			Locks: uint32(table.Locks.Grants), Waiters: uint32(table.Locks.Waiters), Mailboxes: uint32(table.Locks.Mailboxes),
			Messages: uint32(table.Locks.Messages), PreparedTransactions: uint32(table.Prepared),
		}
		for kind, latency := range totals.Latency {
			reply.Requests[kind] = &api.Histogram{Counts: latency.Counts[:]}
		}
		for _, bound := range counters.Bounds {
			reply.LatencyBounds = append(reply.LatencyBounds, durationpb.New(bound))
		}
		return reply, nil
	})
}

func (statusService) ListHotKeys(ctx context.Context, _ *api.ListHotKeysRequest) (*api.ListHotKeysResponse, error) {
	return unary(ctx, func(c *call) (*api.ListHotKeysResponse, error) {
		if err := c.checkKeyStatistics(); err != nil {
			return nil, err
		}
		keys, window := c.host.HotKeys()
		reply := &api.ListHotKeysResponse{Window: durationpb.New(window)}
		for _, k := range keys {
			reply.Keys = append(reply.Keys, &api.HotKey{Key: k.Key, Requests: uint64(k.Requests)})
		}
		return reply, nil
	})
}

func (statusService) ListSlowRequests(ctx context.Context, _ *api.ListSlowRequestsRequest) (*api.ListSlowRequestsResponse, error) {
	return unary(ctx, func(c *call) (*api.ListSlowRequestsResponse, error) {
		if err := c.checkKeyStatistics(); err != nil {
			return nil, err
		}
		entries, threshold := c.host.SlowLog()
		reply, size := &api.ListSlowRequestsResponse{Threshold: durationpb.New(threshold)}, 0
		for _, e := range entries {
			size += 2*itemOverhead + len(e.Key)
			reply.Requests = append(reply.Requests, &api.SlowRequest{
				Id: uint64(e.Number), EndTime: timestamppb.New(e.Ended), Duration: durationpb.New(e.Duration), FsyncWait: durationpb.New(e.FsyncWait),
				Requests: e.Requests, Commands: e.Commands, Key: e.Key, Client: text(e.Remote), User: text(e.User),
			})
		}
		return reply, c.reserve(replyCopies * size)
	})
}

// checkKeyStatistics applies the rule of "stats hotkeys" and "stats slowlog".
func (c *call) checkKeyStatistics() error {
	switch {
	case !c.host.Permits(c.grant, wire.Stats):
		return errDenied()
	case c.limits.DisableDump:
		return failure(api.Reason_REASON_DENIED, "listing keys is disabled on this server")
	}
	return nil
}
