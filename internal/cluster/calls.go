package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"syscall"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/transport"
)

// Call answers an administrator, a joining node, or a member that forwards for them.
func (h handler) Call(ctx context.Context, request []byte) []byte {
	<-h.assembled
	var q peerCall
	var a answer
	if err := q.parse(request); err != nil {
		a.Error = "invalid request: " + err.Error()
	} else if action, ok := q.action(); ok {
		action.Remote = transport.Caller(ctx)
		h.audit.Requested(action)
		a = h.answerCall(ctx, q)
		h.audit.Ended(action, a.err())
	} else {
		a = h.answerCall(ctx, q)
	}
	a.Cluster, a.Shard = h.identity.Cluster, h.identity.Shard
	a.Restoring = h.restoring()
	if a.Restoring && q.Locate {
		a.Join = h.config.Join
	}
	reply, _ := json.Marshal(a) // it has only numbers and strings
	return reply
}

func (h handler) answerCall(ctx context.Context, q peerCall) (a answer) {
	if q.ForClient != nil {
		if err := h.checkProtection(*q.ForClient); err != nil {
			return answer{Error: err.Error(), Unprotected: true}
		}
	}
	switch {
	case q.Restore != nil:
		a = h.restore(ctx, q.Restore)
	case q.Snapshot != 0:
		a = h.snapshots.answerRequest(ctx, q.Snapshot)
	case q.Overruns:
		overruns, err := h.findOverruns(ctx)
		a = answerWith(err, false)
		a.Overruns = overruns
	case q.Inquire:
		a = h.admin.inquire(ctx)
	case q.Records != nil:
		status, _ := h.view.current()
		a.Records = q.Records.answer(h.storage, status.Commit)
	case q.Command != nil && q.Forwarded:
		a = h.admin.coordinate(ctx, &q)
	case q.Command != nil:
		a = h.admin.forwardTo(ctx, 0, q)
	case q.Change == nil && q.Forwarded:
		a.Status.Nodes = []NodeStatus{h.statusFor(&q)}
		_, a.Health = h.health.current()
		a.Backups = h.health.backups.Record()
		if c := h.gateway.Catalog(); c != nil && q.Locate {
			a.Catalog, a.Members = c.Encode(), h.view.members()
		}
	case q.Change == nil:
		a.Status = h.Survey(ctx)
		if ctx.Err() != nil { // the nodes that had yet to answer would seem unreachable
			a = answer{Error: "the node is stopping", Retry: true}
		}
	case q.Forwarded:
		a = h.admin.submit(ctx, &q)
	default:
		a = h.admin.change(ctx, q)
	}
	return a
}

// propose passes a change to the Replica, and waits for its outcome.
func (n *Node) propose(ctx context.Context, change replica.Request) answer {
	outcome, ok := await(ctx, n, func(done func(replica.Outcome)) { n.replica.Submit(change, done) })
	if !ok {
		outcome.Err = errStopping
	}
	if outcome.Err != nil {
		return answer{Error: outcome.Err.Error(), Retry: errors.Is(outcome.Err, replica.ErrNotLeader)}
	}
	n.awaitStep() // the Table has a new eviction policy only after that
	return answer{ID: outcome.ID, From: outcome.From, To: outcome.To}
}

// errTemporary marks a failure to reach a joining node that may end by itself: packets were lost, or
// the record of its host name is not current yet.
var errTemporary = errors.New("the node keeps trying")

// checkJoiner refuses a node whose limits do not suit the cluster, or that does not answer at its address.
func (adm *administrator) checkJoiner(ctx context.Context, m group.Member, maxItemSize int64) error {
	if err := adm.checkItemSize(maxItemSize); err != nil {
		return err
	}
	if err := adm.table.checkHolds(m.Memory); err != nil {
		return err
	}
	if err := adm.checkReachable(ctx, m.Address); err != nil {
		return err
	}
	if group.Predates(m.MaxVersion, group.JoinChecks) {
		return nil
	}
	return adm.checkProcess(ctx, m)
}

// checkProcess verifies that the process that asked to join is the one at its address. A request from a
// crashed process could otherwise remove the learner of the restarted node, which then never finds a leader.
func (adm *administrator) checkProcess(ctx context.Context, joiner group.Member) error {
	ctx, cancel := context.WithTimeout(ctx, adm.config.leaderWait())
	defer cancel()
	a, err := exchange(ctx, adm.config.dialer(), joiner.Address, 0, &peerCall{Forwarded: true})
	switch {
	case a.Empty != nil && a.Empty.Process == joiner.Token:
		return nil
	case a.Empty == nil && a.Cluster == 0:
		return fmt.Errorf("the leader cannot tell which node answers at %s: %v; %w", joiner.Address, err, errTemporary)
	case a.Cluster == adm.identity.Cluster && len(a.Status.Nodes) == 1:
		members := adm.view.members()
		owner, isMember := members.Find(a.Status.Nodes[0].ID)
		if isMember && owner.Address == joiner.Address {
			return fmt.Errorf("the address %s belongs to node %d, which is running", owner.Address, owner.ID)
		}
	}
	const advice = "check --advertise and the DNS record"
	return fmt.Errorf("another process answers at %s; %s; %w", joiner.Address, advice, errTemporary)
}

func (adm *administrator) checkItemSize(maxItemSize int64) error {
	if maxItemSize != adm.identity.MaxItemSize {
		return fmt.Errorf("the cluster's --max-item-size is %d bytes, but the joining node's is %d",
			adm.identity.MaxItemSize, maxItemSize)
	}
	return nil
}

func (adm *administrator) checkReachable(ctx context.Context, address string) error {
	if err := CheckAddress(address); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, adm.config.leaderWait())
	defer cancel()
	c, err := adm.config.Network.Dial(ctx, address)
	if err != nil {
		if !isIP(address) {
			err = fmt.Errorf("%w; check the DNS record; %w", err, errTemporary)
		} else if isPacketLoss(err) {
			err = fmt.Errorf("%w; %w", err, errTemporary)
		}
		return fmt.Errorf("the leader cannot connect to the advertised address; check --advertise and the firewall: %w", err)
	}
	c.Close()
	return nil
}

// isPacketLoss reports whether an attempt to connect has had no answer from the host.
func isPacketLoss(err error) bool {
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout() || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}
