package cluster

import (
	"context"
	"time"

	"weensydb/internal/backend/activity"
	"weensydb/internal/backend/health"
	"weensydb/internal/cluster/admin"
)

// activityTimeout limits the wait for silent nodes, however long the election timeout is.
const activityTimeout = 3 * time.Second

// surveyActivity implements host.Cluster.Activity. A node that checks its clients more than this one refuses to
// answer, and is listed as unreachable.
func (n *Node) surveyActivity(ctx context.Context) activity.Survey {
	status := n.surveyWith(ctx, admin.DescribeRequest{Activity: true}, new(n.config.protection()))
	return status.Activity()
}

// surveyWith is Survey with a question for each node, within activityTimeout. See admin.Call.ForClient.
func (n *Node) surveyWith(ctx context.Context, question admin.DescribeRequest, forClient *health.Protection) admin.Status {
	ctx, cancel := context.WithTimeout(ctx, activityTimeout)
	defer cancel()
	sv := surveyor{Node: n, question: question, forClient: forClient}
	return sv.survey(ctx)
}

// statusFor returns the node's part of a survey.
func (n *Node) statusFor(question admin.DescribeRequest) admin.NodeStatus {
	s := n.surveyedStatus()
	if question.Captured {
		s.Captured = n.captured(n.life)
	}
	if question.Activity {
		s.Activity = n.OwnActivity()
		s.Activity.Totals.SetRoundTrips(n.RoundTrips())
	}
	return s
}

// surveyedStatus is Status with the fields that only other nodes and the console need.
func (n *Node) surveyedStatus() admin.NodeStatus {
	table, _ := n.table.stats()
	server := n.Server.Counters()
	load := &admin.Load{
		Started: n.began, Uptime: time.Since(n.began), Requests: map[string][]uint64{}, SlowRequests: server.SlowRequests,
		Connections: server.Connections, MaxConnections: server.MaxConnections, Hits: table.GetHits, Misses: table.GetMisses,
	}
	for kind, latency := range server.Latency {
		load.Requests[kind] = latency.Counts[:]
	}
	s := n.Status()
	s.ClientCA, s.Load = n.config.protection().ClientCA, load
	s.Quotas = n.config.QuotaFile.Digest()
	s.EvictFlag = n.evictFlag()
	s.LeaseEnabled = n.config.LeaseClock != nil
	if url := n.console.Load(); url != nil {
		s.Console = *url
	}
	return s
}

// SetConsole sets the URL of the node's console, which the consoles of other nodes offer when their own node fails.
func (n *Node) SetConsole(url string) { n.console.Store(&url) }
