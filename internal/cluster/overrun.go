package cluster

import (
	"context"
	"fmt"
	"slices"

	"weensydb/internal/backend/activity"
	"weensydb/internal/cluster/admin"
)

// findOverruns asks the leaders, because their quotas apply and followers may lag.
func (n *Node) findOverruns(ctx context.Context, _ admin.None) (found admin.OverrunsReply, err error) {
	status := n.surveyWith(ctx, admin.DescribeRequest{Activity: true}, nil)
	var leaders []activity.Source
	for _, s := range status.Shards {
		i := slices.IndexFunc(status.Nodes, func(n admin.NodeStatus) bool { return reportsUsageOf(n, s.ID) })
		if i >= 0 {
			leaders = append(leaders, activity.Source{Report: status.Nodes[i].Activity, Shard: s.ID, Leads: true})
		} else if status.HasQuotas() {
			return found, fmt.Errorf("no leader of shard %d has reported its usage", s.ID)
		}
	}
	for _, q := range activity.Merge(leaders).Quotas {
		if q.Unevictable > q.Size {
			overrun := admin.Overrun{Prefix: q.Prefix, Shard: q.Shard, Size: q.Size, Used: q.Unevictable}
			found.Overruns = append(found.Overruns, overrun)
		}
	}
	return found, nil
}

// reportsUsageOf reports whether a node leads a shard, and has counted all of its quotas.
func reportsUsageOf(n admin.NodeStatus, shard int) bool {
	leads := n.Role == admin.Leader && n.Shard != nil && *n.Shard == shard
	counting := func(q activity.Quota) bool { return q.Counting }
	return leads && n.Activity != nil && !slices.ContainsFunc(n.Activity.Quotas, counting)
}
