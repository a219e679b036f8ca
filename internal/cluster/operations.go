package cluster

import (
	"context"
	"errors"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/transport"
)

// Call answers an administrator, a joining node, or a member that forwards for them.
func (h handler) Call(ctx context.Context, request []byte) []byte {
	<-h.assembled
	var answer any
	call, err := admin.ParseCall(request)
	if err == nil {
		answer, err = h.runAudited(ctx, call)
	}
	self := admin.Sender{Cluster: h.identity.Cluster, Shard: h.identity.Shard, Restoring: h.restoring()}
	return admin.EncodeReply(call, self, answer, err)
}

func (n *Node) runAudited(ctx context.Context, call admin.Call) (any, error) {
	action, audited := call.Action()
	if !audited {
		return n.admin.run(ctx, call)
	}
	action.Remote = transport.Caller(ctx)
	n.audit.Requested(action)
	answer, err := n.admin.run(ctx, call)
	n.audit.Ended(action, err)
	return answer, err
}

// newHandlers returns the functions that run the operations, once a call has reached its admin.Place.
func (n *Node) newHandlers() admin.Handlers {
	h := admin.Handlers{}
	admin.Survey.Handle(h, n.answerSurvey)
	admin.Describe.Handle(h, n.describe)
	admin.ListDoubts.Handle(h, n.admin.inquire)
	admin.ListOverruns.Handle(h, n.findOverruns)
	admin.ReadRecords.Handle(h, n.readRecords)
	admin.TakeSnapshot.Handle(h, n.snapshots.answerRequest)
	admin.GrantPermit.Handle(h, refusePermit)
	admin.BeginRestore.Handle(h, n.beginRestore)
	admin.SendPiece.Handle(h, n.receivePiece)
	admin.Join.Handle(h, n.admitJoiner)
	admin.Unprotect.Handle(h, n.unprotect)
	for _, op := range admin.Changes {
		op.Handle(h, n.propose)
	}
	for _, op := range admin.Commands {
		op.Handle(h, n.admin.coordinate)
	}
	return h
}

func (n *Node) answerSurvey(ctx context.Context, _ admin.None) (admin.Status, error) {
	status := n.Survey(ctx)
	if ctx.Err() != nil { // the nodes that had yet to answer would seem unreachable
		return admin.Status{}, admin.Temporary(errors.New("the node is stopping"))
	}
	return status, nil
}

func (n *Node) describe(_ context.Context, q admin.DescribeRequest) (admin.DescribeReply, error) {
	described := admin.DescribeReply{Node: new(n.statusFor(q)), Backups: n.backups.Record()}
	_, described.Health = n.health.current()
	if catalog := n.gateway.Catalog(); q.Locate && catalog != nil {
		described.Catalog, described.Members = catalog, n.view.members()
	}
	if q.Locate && n.restoring() {
		described.Join = n.config.Join
	}
	return described, nil
}

func refusePermit(context.Context, admin.PermitRequest) (admin.PermitReply, error) {
	return admin.PermitReply{}, admin.ErrMember
}

func (n *Node) admitJoiner(ctx context.Context, q admin.JoinRequest) (admin.JoinReply, error) {
	if err := n.admin.checkJoiner(ctx, q.Member, q.MaxItemSize); err != nil {
		return admin.JoinReply{}, temporaryIfEnded(ctx, err)
	}
	joined, err := n.propose(ctx, replica.Request{Kind: replica.Join, Member: q.Member})
	return admin.JoinReply{ID: joined.ID}, err
}

func (n *Node) unprotect(ctx context.Context, _ admin.None) (admin.None, error) {
	_, err := n.propose(ctx, replica.Request{Kind: replica.Unprotect})
	return admin.None{}, err
}

// propose passes a change to the Replica, and waits for its outcome.
func (n *Node) propose(ctx context.Context, change replica.Request) (admin.ChangeReply, error) {
	outcome, ok := await(ctx, n, func(done func(replica.Outcome)) { n.replica.Submit(change, done) })
	if !ok {
		outcome.Err = errStopping
	}
	switch {
	case errors.Is(outcome.Err, replica.ErrNotLeader):
		return admin.ChangeReply{}, admin.Temporary(outcome.Err)
	case outcome.Err != nil:
		return admin.ChangeReply{}, outcome.Err
	}
	n.awaitStep() // the Table has a new eviction policy only after that
	return admin.ChangeReply{ID: outcome.ID, From: outcome.From, To: outcome.To}, nil
}
