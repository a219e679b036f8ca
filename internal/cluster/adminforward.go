package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/replica"
)

// forward has the leader of the node's own group run a call, and follows changes of leader.
func (adm *administrator) forward(ctx context.Context, call admin.Call) (answer any, err error) {
	call.Forwarded = true
	change, isChange := call.Request.(*replica.Request)
	removesSelf := isChange && change.Kind == replica.Remove && change.ID == adm.identity.Node
	adm.retry(ctx, call.Wait, adm.config.ElectionTimeout/20, func() (again bool) {
		var sent bool
		answer, sent, err = adm.askLeader(ctx, call)
		if removesSelf && errors.Is(adm.Err(), ErrRemoved) {
			answer, err = &admin.ChangeReply{ID: change.ID}, nil
		}
		return mayRepeat(call, sent, err)
	})
	return answer, err
}

func mayRepeat(call admin.Call, sent bool, err error) bool {
	return admin.IsTemporary(err) && (call.Repeatable || !sent)
}

var errNoLeader = admin.Temporary(errors.New("no leader: the cluster has no quorum, or an election is in progress"))

// askLeader makes one attempt at the leader that Raft reports. It gives up on a frozen leader once that
// has been replaced. sent is false if there is none.
func (adm *administrator) askLeader(ctx context.Context, call admin.Call) (answer any, sent bool, err error) {
	status, _ := adm.view.current()
	leader := status.Leader
	switch leader {
	case 0:
		return nil, false, errNoLeader
	case adm.identity.Node:
		answer, err = adm.handlers.Run(ctx, call)
		return answer, true, err
	}
	stillLeads := func(context.Context) bool {
		status, _ := adm.view.current()
		return status.Leader == leader
	}
	answer, err = adm.config.sendWhile(ctx, adm.transport.Address(leader), adm.identity.Cluster, call, stillLeads)
	if err != nil && !admin.IsReported(err) {
		err = admin.Temporary(fmt.Errorf("cannot reach the leader, node %d: %v", leader, err))
	}
	return answer, true, err
}

// forwardTo has the leader of a shard run a call, and follows changes of leader.
func (adm *administrator) forwardTo(ctx context.Context, id int, call admin.Call) (answer any, err error) {
	call.Forwarded = true
	adm.retry(ctx, call.Wait, adm.config.ElectionTimeout/10, func() (again bool) {
		var sent bool
		answer, sent, err = adm.askShardLeader(ctx, id, call)
		return mayRepeat(call, sent, err)
	})
	if commanded, ok := answer.(*admin.CommandReply); ok {
		adm.gateway.Offer(commanded.Catalog)
	}
	return answer, err
}

// askShardLeader searches for the leader of a shard, and makes one attempt. It gives up on a leader that
// stops answering other calls. sent is false if it has found none.
func (adm *administrator) askShardLeader(ctx context.Context, id int, call admin.Call) (answer any, sent bool, err error) {
	if id == adm.identity.Shard && adm.table.currentLeader() != nil {
		answer, err = adm.handlers.Run(ctx, call)
		return answer, true, err
	}
	leader := adm.surveyor.findLeader(ctx, id)
	if leader == nil {
		return nil, false, admin.Temporary(fmt.Errorf("%w: shard %d has no reachable leader", backend.ErrUnavailable, id))
	}
	responds := func(ctx context.Context) bool { return adm.config.ask(ctx, leader.Address).Failure == "" }
	answer, err = adm.config.sendWhile(ctx, leader.Address, leader.Cluster, call, responds)
	if err != nil && !admin.IsReported(err) {
		err = admin.Temporary(fmt.Errorf("%w: cannot reach the leader of shard %d: %v", backend.ErrUnavailable, id, err))
	}
	return answer, true, err
}

// retry repeats attempt while that asks for it. It gives up leaderWait after the first attempt, which a slow leader
// may prolong. If wait is not 0, it gives up at the latest that long after the call.
func (adm *administrator) retry(ctx context.Context, wait, pause time.Duration, attempt func() (again bool)) {
	began := time.Now()
	again := attempt()
	limit := time.Since(began) + adm.config.leaderWait()
	giveUp := began.Add(min(cmp.Or(wait, limit), limit))
	for again && !time.Now().After(giveUp) && chans.Sleep(ctx, pause) {
		again = attempt()
	}
}

// sendWhile makes a call that may take long, and cancels it when a periodic check fails.
func (c *Config) sendWhile(ctx context.Context, address string, cluster uint64, call admin.Call,
	check func(context.Context) bool) (any, error) {
	return c.client(address, cluster).SendWhile(ctx, call, 3*c.ElectionTimeout, check)
}
