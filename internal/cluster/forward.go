package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/chans"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
)

// forward has the leader of the node's own group make a change, and follows changes of leader.
func (adm *administrator) forward(ctx context.Context, q peerCall) answer {
	q.Forwarded = true
	removesSelf := q.Change.Kind == replica.Remove && q.Change.ID == adm.identity.Node
	return adm.retry(ctx, q.Wait, adm.config.ElectionTimeout/20, func() (answer, bool) {
		a := adm.askLeader(ctx, &q)
		if removesSelf && errors.Is(adm.failure(), ErrRemoved) {
			return answer{ID: q.Change.ID}, false
		}
		return a, a.Retry
	})
}

// askLeader makes one attempt at the leader that Raft reports. It gives up on a frozen leader once that
// has been replaced.
func (adm *administrator) askLeader(ctx context.Context, q *peerCall) answer {
	status, _ := adm.view.current()
	leader := status.Leader
	switch leader {
	case 0:
		return answer{Error: "no leader: the cluster has no quorum, or an election is in progress", Retry: true}
	case adm.identity.Node:
		return adm.submit(ctx, q)
	}
	stillLeads := func(context.Context) bool {
		status, _ := adm.view.current()
		return status.Leader == leader
	}
	a, err := adm.config.exchangeWhile(ctx, adm.surveyor.peerAddress(leader), adm.identity.Cluster, q, stillLeads)
	if err != nil {
		return answer{Error: fmt.Sprintf("cannot reach the leader, node %d: %v", leader, err), Retry: true}
	}
	return a
}

// forwardTo has the leader of a shard answer a call, and follows changes of leader.
func (adm *administrator) forwardTo(ctx context.Context, id int, q peerCall) answer {
	q.Forwarded = true
	atMostOnce := q.Command != nil && q.Command.Kind == shard.Backup
	a := adm.retry(ctx, q.Wait, adm.config.ElectionTimeout/10, func() (answer, bool) {
		a, sent := adm.askShardLeader(ctx, id, &q)
		if sent && atMostOnce {
			return a, false
		}
		return a, a.Retry
	})
	adm.gateway.Offer(a.catalog())
	return a
}

// askShardLeader searches for the leader of a shard, and makes one attempt. It gives up on a leader that
// stops answering other calls. sent is false if it has found none.
func (adm *administrator) askShardLeader(ctx context.Context, id int, q *peerCall) (a answer, sent bool) {
	if id == adm.identity.Shard && adm.table.currentLeader() != nil {
		return adm.submit(ctx, q), true
	}
	leader := adm.surveyor.findLeader(ctx, id)
	if leader == nil {
		return answerWith(fmt.Errorf("%w: shard %d has no reachable leader", backend.ErrUnavailable, id), true), false
	}
	responds := func(ctx context.Context) bool { return adm.config.ask(ctx, leader.Address).Failure == "" }
	a, err := adm.config.exchangeWhile(ctx, leader.Address, leader.Cluster, q, responds)
	if err != nil {
		a = answerWith(fmt.Errorf("%w: cannot reach the leader of shard %d: %v", backend.ErrUnavailable, id, err), true)
	}
	return a, true
}

// retry repeats attempt while that asks for it, and returns its last answer. It gives up leaderWait after the first
// attempt, which a slow leader may prolong. If wait is not 0, it gives up at the latest that long after the call.
func (adm *administrator) retry(ctx context.Context, wait, pause time.Duration,
	attempt func() (a answer, again bool)) answer {
	began := time.Now()
	a, again := attempt()
	limit := time.Since(began) + adm.config.leaderWait()
	giveUp := began.Add(min(cmp.Or(wait, limit), limit))
	for again && !time.Now().After(giveUp) && chans.Sleep(ctx, pause) {
		a, again = attempt()
	}
	return a
}

// exchangeWhile makes a call that may take long, and cancels it when a periodic check fails. It returns
// an error only if there was no answer.
func (c *Config) exchangeWhile(ctx context.Context, address string, cluster uint64, q *peerCall,
	check func(context.Context) bool) (answer, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		for chans.Sleep(ctx, 3*c.ElectionTimeout) {
			if !check(ctx) {
				cancel()
			}
		}
	}()
	a, err := exchange(ctx, c.dialer(), address, cluster, q)
	if a.Error != "" {
		return a, nil
	}
	return a, err
}
