package cluster

import (
	"context"
	"time"

	"weensydb/internal/backend/activity"
	"weensydb/internal/backend/health"
	"weensydb/internal/base/textio"
	"weensydb/internal/cluster/admin"
)

// activityTimeout limits the wait for silent nodes, however long the election timeout is.
const activityTimeout = 3 * time.Second

// maxReasonLength keeps the row of an unreachable node within a line of a reply.
const maxReasonLength = 300

// SurveyActivity is Survey with the Activity of each node, for an administrator. A node that checks its
// clients more than this one refuses to answer, and is listed as unreachable.
func (n *Node) SurveyActivity(ctx context.Context) admin.Status {
	return n.surveyWith(ctx, admin.DescribeRequest{Activity: true}, new(n.config.protection()))
}

// activitySurvey is SurveyActivity for "stats activity".
func (n *Node) activitySurvey(ctx context.Context) (survey activity.Survey) {
	for _, s := range n.SurveyActivity(ctx).Nodes {
		node := activity.Node{ID: s.ID, Address: s.Address, Role: s.Role, Slow: string(s.Slow)}
		node.Error = textio.Excerpt(s.WhyNoActivity(), maxReasonLength)
		if s.Shard != nil {
			node.Shard = *s.Shard
		}
		survey = append(survey, activity.Answer{Node: node, Report: s.Activity})
	}
	return survey
}

// surveyWith is Survey with a question for each node, within activityTimeout. See admin.Call.ForClient.
func (n *Node) surveyWith(ctx context.Context, question admin.DescribeRequest, forClient *health.Protection) admin.Status {
	ctx, cancel := context.WithTimeout(ctx, activityTimeout)
	defer cancel()
	sv := n.surveyor
	sv.question, sv.forClient = question, forClient
	return sv.survey(ctx)
}

// statusFor returns the node's part of a survey.
func (n *Node) statusFor(question admin.DescribeRequest) admin.NodeStatus {
	s := n.surveyedStatus()
	if question.Captured {
		s.Captured = n.captured(n.life)
	}
	if question.Activity {
		s.Activity = activity.Of(n.Counters(), n.server.Direct().Stats, n.config.Server.DisableDump)
		s.Activity.Totals.SetRoundTrips(n.RoundTrips())
	}
	return s
}

// surveyedStatus is Status with the fields that only other nodes and the console need.
func (n *Node) surveyedStatus() admin.NodeStatus {
	table, _ := n.table.stats()
	server := n.server.Counters()
	load := &admin.Load{
		Started: n.began, Uptime: time.Since(n.began), Requests: map[string][]uint64{}, SlowRequests: server.SlowRequests,
		Connections: server.Connections, MaxConnections: server.MaxConnections, Hits: table.GetHits, Misses: table.GetMisses,
	}
	for kind, latency := range server.Latency {
		load.Requests[kind] = latency.Counts[:]
	}
	s := n.Status()
	s.ClientCA, s.Load = n.config.protection().ClientCA, load
	s.Quotas = n.config.Engine.Quotas.Digest()
	s.EvictFlag = n.evictFlag()
	s.LeaseEnabled = n.config.LeaseClock != nil
	return s
}
