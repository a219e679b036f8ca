package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/activity"
)

// An Overrun is a quota that its unevictable data exceeds, on the shard where it is fullest. A restore can cause one.
type Overrun struct {
	Prefix []byte `json:"prefix"`
	Shard  int    `json:"shard"`
	Size   int64  `json:"size"` // of the quota, in bytes
	Used   int64  `json:"used"`
}

// Overruns returns the exceeded quotas, the fullest first, or an error if that cannot be checked.
func (a Admin) Overruns(ctx context.Context) ([]Overrun, error) {
	answer, err := exchange(ctx, a.dialer(), a.Addr, 0, &peerCall{Overruns: true})
	if answer.Status.HasQuotas() { // only an older node answers with the status
		return nil, errors.New("the node runs a release before 0.6.0")
	}
	return answer.Overruns, err
}

// HasQuotas reports whether any node has a quota file.
func (s *Status) HasQuotas() bool {
	return slices.ContainsFunc(s.Nodes, func(n NodeStatus) bool { return n.Quotas != "" })
}

// findOverruns asks the leaders, because their quotas apply and followers may lag.
func (n *Node) findOverruns(ctx context.Context) ([]Overrun, error) {
	status := n.surveyWith(ctx, peerCall{Activity: true})
	var leaders []activity.Source
	for _, s := range status.Shards {
		i := slices.IndexFunc(status.Nodes, func(n NodeStatus) bool { return n.reportsUsageOf(s.ID) })
		if i >= 0 {
			leaders = append(leaders, activity.Source{Report: status.Nodes[i].Activity, Shard: s.ID, Leads: true})
		} else if status.HasQuotas() {
			return nil, fmt.Errorf("no leader of shard %d has reported its usage", s.ID)
		}
	}
	var overruns []Overrun
	for _, q := range activity.Merge(leaders).Quotas {
		if q.Unevictable > q.Size {
			overruns = append(overruns, Overrun{Prefix: q.Prefix, Shard: q.Shard, Size: q.Size, Used: q.Unevictable})
		}
	}
	return overruns, nil
}

// reportsUsageOf reports whether the node leads a shard, and has counted all of its quotas.
func (n *NodeStatus) reportsUsageOf(shard int) bool {
	leads := n.Role == Leader && n.Shard != nil && *n.Shard == shard
	counting := func(q activity.Quota) bool { return q.Counting }
	return leads && n.Activity != nil && !slices.ContainsFunc(n.Activity.Quotas, counting)
}
