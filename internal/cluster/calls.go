package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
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
	if err := json.Unmarshal(request, &q); err != nil {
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
	case q.Inquire:
		a = h.inquire(ctx)
	case q.Records != nil:
		status, _ := h.view.current()
		a.Records = q.Records.answer(h.storage, status.Commit)
	case q.Command != nil && q.Forwarded:
		a = h.coordinate(ctx, &q)
	case q.Command != nil:
		a = h.forwardTo(ctx, 0, q)
	case q.Change == nil && q.Forwarded:
		a.Status.Nodes = []NodeStatus{h.surveyedStatus()}
		_, a.Health = h.health.current()
		if c := h.gateway.Catalog(); c != nil && q.Locate {
			a.Catalog, a.Members = c.Encode(), h.view.members()
		}
	case q.Change == nil:
		a.Status = h.survey(ctx)
	case q.Forwarded:
		a = h.submit(ctx, &q)
	default:
		a = h.change(ctx, q)
	}
	return a
}

// submit makes a change, if this node leads.
func (n *Node) submit(ctx context.Context, q *peerCall) answer {
	if q.Command != nil {
		return n.coordinate(ctx, q)
	}
	if q.Change.Kind == replica.Join {
		if err := n.checkJoiner(ctx, q.Change.Member, q.MaxItemSize); err != nil {
			return answer{Error: err.Error(), Retry: ctx.Err() != nil || errors.Is(err, errTemporary)}
		}
	}
	outcome, ok := await(ctx, n, func(done func(replica.Outcome)) { n.replica.Submit(*q.Change, done) })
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

// checkJoiner refuses a node whose limits do not suit the cluster, or that cannot be reached.
func (n *Node) checkJoiner(ctx context.Context, m group.Member, maxItemSize int64) error {
	if err := n.checkItemSize(maxItemSize); err != nil {
		return err
	}
	if err := n.table.checkHolds(m.Memory); err != nil {
		return err
	}
	return n.checkReachable(ctx, m.Address)
}

func (n *Node) checkItemSize(maxItemSize int64) error {
	if maxItemSize != n.identity.MaxItemSize {
		return fmt.Errorf("the cluster's --max-item-size is %d bytes, but the joining node's is %d", n.identity.MaxItemSize, maxItemSize)
	}
	return nil
}

func (n *Node) checkReachable(ctx context.Context, address string) error {
	if err := CheckAddress(address); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, n.leaderWait())
	defer cancel()
	c, err := n.config.Network.Dial(ctx, address)
	if err != nil {
		if !isIP(address) {
			err = fmt.Errorf("%w; check the DNS record; %w", err, errTemporary)
		} else if isPacketLoss(err) {
			err = fmt.Errorf("%w; %w", err, errTemporary)
		}
		return fmt.Errorf("the leader cannot connect to the advertised address; check --advertise and the firewall: %w", err)
	}
	c.Close() // the node is listening, but accepts only once it has joined
	return nil
}

// isPacketLoss reports whether an attempt to connect has had no answer from the host.
func isPacketLoss(err error) bool {
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout() || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}

// survey asks every member for its status.
func (n *Node) survey(ctx context.Context) Status {
	if c := n.gateway.Catalog(); c != nil {
		return n.surveyShards(ctx, c)
	}
	return n.surveyGroup(ctx, n.identity.Cluster, n.view.members())
}

// surveyGroup is survey for one Raft group.
func (n *Node) surveyGroup(ctx context.Context, cluster uint64, members group.Membership) Status {
	if len(members.Members) == 0 { // it has not received its first snapshot
		members.Members = []group.Member{{ID: n.identity.Node, Address: n.identity.Address}}
	}
	status := Status{Cluster: fmt.Sprintf("%016x", cluster), Version: members.Version, Eviction: members.Eviction, Nodes: make([]NodeStatus, len(members.Members))}
	status.MemoryLimit = members.MemoryLimit
	ctx, cancel := context.WithTimeout(ctx, max(n.config.ElectionTimeout, DefaultElectionTimeout))
	defer cancel()
	var asking sync.WaitGroup
	for i, m := range members.Members {
		asking.Go(func() {
			node, err := n.statusOf(ctx, cluster, m)
			if err != nil && (ctx.Err() != nil || errors.Is(err, os.ErrDeadlineExceeded)) {
				err = errors.New(noAnswer)
			}
			if err != nil {
				node = NodeStatus{ID: m.ID, Address: m.Address, Role: Unreachable, Voter: members.Votes(m.ID), Memory: m.Memory, Error: err.Error()}
			}
			// A node that disagrees about its own vote has not applied the same membership.
			node.Changing = node.Changing || node.Voter != members.Votes(m.ID)
			status.Nodes[i] = node
		})
	}
	asking.Wait()
	status.compare()
	return status
}

func (n *Node) statusOf(ctx context.Context, cluster uint64, m group.Member) (NodeStatus, error) {
	if cluster == n.identity.Cluster {
		if m.ID == n.identity.Node {
			return n.surveyedStatus(), nil
		}
		m.Address = n.addressOf(m)
	}
	a, err := exchange(ctx, n.config.dialer(), m.Address, cluster, &peerCall{Forwarded: true, Locate: true})
	if err != nil {
		return NodeStatus{}, err
	}
	n.gateway.Offer(a.catalog())
	if i := slices.IndexFunc(a.Status.Nodes, func(s NodeStatus) bool { return s.ID == m.ID }); i >= 0 {
		return a.Status.Nodes[i], nil
	}
	return NodeStatus{}, errors.New("another node has taken its address")
}
