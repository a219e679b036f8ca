package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"weensydb/internal/backend/health"
	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
)

// A surveyor asks other nodes for their status, and finds the leaders of shards. It changes nothing in the
// cluster, so it works without a quorum. It is safe for concurrent use.
type surveyor struct {
	*Node
	question  admin.DescribeRequest // what a survey asks besides the status
	forClient *health.Protection    // see admin.Call
}

// survey asks every member for its status.
func (sv *surveyor) survey(ctx context.Context) admin.Status {
	if c := sv.gateway.Catalog(); c != nil {
		return sv.surveyShards(ctx, c)
	}
	status := sv.surveyGroup(ctx, sv.identity.Cluster, sv.view.members())
	status.SetWarnings()
	return status
}

// surveyGroup is survey for one Raft group, without the warnings.
func (sv *surveyor) surveyGroup(ctx context.Context, cluster uint64, members group.Membership) admin.Status {
	if len(members.Members) == 0 { // it has not received its first snapshot
		members.Members = []group.Member{{ID: sv.identity.Node, Address: sv.identity.Address}}
	}
	status := admin.Status{
		Cluster: fmt.Sprintf("%016x", cluster), Version: members.Version, Eviction: members.Eviction,
		MemoryLimit: members.MemoryLimit,
	}
	ctx, cancel := context.WithTimeout(ctx, sv.config.patience())
	defer cancel()
	status.Nodes = chans.InParallel(members.Members, func(m group.Member) admin.NodeStatus {
		node, err := sv.statusOf(ctx, cluster, m)
		if err != nil && (ctx.Err() != nil || errors.Is(err, os.ErrDeadlineExceeded)) {
			err = errors.New(admin.NoAnswer)
		}
		if err != nil {
			node = admin.NodeStatus{
				ID: m.ID, Address: m.Address, Role: admin.Unreachable, Voter: members.Votes(m.ID),
				Memory: m.Memory, Error: err.Error(),
			}
		}
		if err != nil && cluster == sv.identity.Cluster { // reports get through where a new connection does not
			node.Slow = sv.view.reportedBottleneck(m.ID, sv.config.reportCutoff())
		}
		// A node that disagrees about its own vote has not applied the same membership.
		node.Changing = node.Changing || node.Voter != members.Votes(m.ID)
		return node
	})
	status.FindLeader()
	return status
}

func (sv *surveyor) statusOf(ctx context.Context, cluster uint64, m group.Member) (admin.NodeStatus, error) {
	if cluster == sv.identity.Cluster {
		if m.ID == sv.identity.Node {
			return sv.statusFor(sv.question), nil
		}
		m.Address = sv.addressOf(m)
	}
	question := sv.question
	question.Locate = true
	call := admin.Describe.NewCall(question)
	call.ForClient = sv.forClient
	answer, err := sv.config.client(m.Address, cluster).Send(ctx, call)
	if errors.Is(err, admin.ErrUnprotected) {
		return admin.NodeStatus{}, refusedSurvey(sv.identity.Address, err.Error())
	}
	if err != nil {
		return admin.NodeStatus{}, err
	}
	described := admin.As[admin.DescribeReply](answer)
	sv.gateway.Offer(described.Catalog)
	if described.Node != nil && described.Node.ID == m.ID {
		return *described.Node, nil
	}
	return admin.NodeStatus{}, errors.New("another node has taken its address")
}

// addressOf returns where a member is reached, which the membership learns only later.
func (sv *surveyor) addressOf(m group.Member) string {
	return cmp.Or(sv.transport.Address(m.ID), m.Address)
}

// findLeader returns the reply of a shard's leader, or nil. It accepts any group of this database, and
// also asks some nodes of Config.Join, because a recovery or new addresses can outdate the catalog.
func (sv *surveyor) findLeader(ctx context.Context, id int) *admin.Probe {
	var addresses []string
	if c := sv.gateway.Catalog(); id == sv.identity.Shard {
		for _, m := range sv.view.members().Members {
			addresses = append(addresses, sv.addressOf(m))
		}
	} else if s := c.Find(id); s != nil {
		addresses = s.Addresses
	}
	leads := func(r *admin.Probe) bool { return r.Shard == id && r.Leads }
	if found := sv.find(ctx, addresses, leads); found != nil {
		return found
	}
	return sv.find(ctx, sv.config.someSeeds(ctx), leads)
}

// find returns the first wanted reply of a node of this database, or nil. The gateway gets their catalogs.
func (sv *surveyor) find(ctx context.Context, addresses []string, wanted func(*admin.Probe) bool) (found *admin.Probe) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var asking sync.WaitGroup
	var first sync.Once
	for _, address := range addresses {
		asking.Go(func() {
			r := sv.config.ask(ctx, address)
			if r.Cluster != sv.identity.Cluster && (r.Catalog == nil || r.Catalog.Database != sv.database()) {
				return
			}
			if sv.gateway.Offer(r.Catalog); wanted(&r) {
				first.Do(func() { found = &r })
				cancel()
			}
		})
	}
	asking.Wait()
	return found
}

// leaderOfGroup returns nil if the leader does not answer.
func (sv *surveyor) leaderOfGroup(ctx context.Context, s shard.Shard) *admin.Probe {
	return sv.find(ctx, s.Addresses, func(r *admin.Probe) bool { return r.Cluster == s.Group && r.Leads })
}

// formatOf returns the format of a shard's group, or 0 if its leader does not answer.
func (sv *surveyor) formatOf(ctx context.Context, s shard.Shard) int {
	if s.ID == sv.identity.Shard {
		return sv.view.members().Version
	}
	if r := sv.leaderOfGroup(ctx, s); r != nil {
		return r.Members.Version
	}
	return 0
}

// database returns the identity of the database, which all its shards share.
func (sv *surveyor) database() uint64 {
	if c := sv.gateway.Catalog(); c != nil {
		return c.Database
	}
	return sv.identity.Cluster
}
