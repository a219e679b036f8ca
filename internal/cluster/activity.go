package cluster

import (
	"context"
	"time"

	"weensydb/internal/cluster/activity"
)

// activityTimeout limits the wait for silent nodes, however long the election timeout is.
const activityTimeout = 3 * time.Second

// SurveyActivity is Survey with the Activity of each node, for an administrator. A node that checks its
// clients more than this one refuses to answer, and is listed as unreachable.
func (n *Node) SurveyActivity(ctx context.Context) Status {
	return n.surveyWith(ctx, peerCall{Activity: true, ForClient: new(n.config.protection())})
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
	if question.Activity {
		s.Activity = activity.Of(n.Counters(), &n.server.Direct().Stats.Hot, n.config.Server.DisableDump)
	}
	return s
}
