package cluster

import (
	"context"
	"time"

	"weensydb/internal/activity"
	"weensydb/internal/textio"
)

// activityTimeout limits the wait for silent nodes, however long the election timeout is.
const activityTimeout = 3 * time.Second

// maxReasonLength keeps the row of an unreachable node within a line of a reply.
const maxReasonLength = 300

// SurveyActivity is Survey with the Activity of each node, for an administrator. A node that checks its
// clients more than this one refuses to answer, and is listed as unreachable.
func (n *Node) SurveyActivity(ctx context.Context) Status {
	return n.surveyWith(ctx, peerCall{Activity: true, ForClient: new(n.config.protection())})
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

// WhyNoActivity returns the reason why SurveyActivity has no report of a node, or "" if it has one.
func (n *NodeStatus) WhyNoActivity() string {
	switch {
	case n.Activity != nil:
		return ""
	case n.Role == Unreachable:
		return n.Error
	}
	return "version " + n.Release + " is too old"
}

// surveyWith is Survey with a question for each node, within activityTimeout.
func (n *Node) surveyWith(ctx context.Context, question peerCall) Status {
	ctx, cancel := context.WithTimeout(ctx, activityTimeout)
	defer cancel()
	sv := n.surveyor
	sv.question = question
	return sv.survey(ctx)
}

// statusFor returns the node's part of a survey.
func (n *Node) statusFor(question *peerCall) NodeStatus {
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
