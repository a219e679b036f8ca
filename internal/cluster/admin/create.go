package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/base/textio"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/transport"
)

// A Creation makes a new cluster of running nodes with empty directories. It permits those of shard 0 to run the
// protocol of package founding. The nodes of other shards then join by themselves.
type Creation struct {
	Nodes   []string // cluster addresses; those in the --join of these nodes are added
	Key     *transport.Key
	Waiting func(reasons []string) // is told repeatedly what the Creation waits for; may be nil
	Restore *BackupSummary         // the backup for which the cluster is founded in the restoring state, or nil

	prober  Prober   // for asking nodes
	planned []uint64 // the clusters that its permits could found
	layout  layout   // at the last permit
	reasons []string // the last ones for Waiting
	contact int      // see Contact
	loaded  bool     // EndLoad has succeeded
}

// A MemberError says that a cluster cannot be created, because one of the nodes belongs to one.
type MemberError struct {
	Address string
	Cluster uint64 // the identity of the database
	Shard   int
}

func (e *MemberError) Error() string {
	return fmt.Sprintf("%s is a member of cluster %016x (shard %d)", e.Address, e.Cluster, e.Shard)
}

const (
	createPoll    = 100 * time.Millisecond // the shortest pause between the questions of a Creation
	probeTimeout  = 2 * time.Second
	statusTimeout = 10 * time.Second
	checkInterval = 3 * time.Second // of a node that takes long to answer a command
)

// pause waits before a Creation asks the nodes again, for longer as its wait goes on. It reports whether ctx is alive.
func pause(ctx context.Context, began time.Time, atLeast time.Duration) bool {
	wait := min(createPoll+time.Since(began)/10, time.Second)
	return chans.Sleep(ctx, max(wait, atLeast))
}

// Found returns when the new cluster has a member. From then on, the cluster completes without the caller. If ctx
// ends first, the error wraps that of ctx.
func (c *Creation) Found(ctx context.Context) error {
	c.prober = Prober{Key: c.Key, Network: network.Default, Timeout: probeTimeout}
	for began := time.Now(); ; {
		found := takeCensus(ctx, c.prober, c.Nodes)
		if member := found.member(); member != nil {
			if slices.Contains(c.planned, member.Cluster) {
				return nil
			}
			if c.Restore != nil {
				return c.resume(ctx)
			}
			return member
		}
		if err := found.refusal(); err != nil {
			return err
		}
		if silent := found.silent(); len(silent) > 0 {
			c.report(ctx, silent...)
		} else if err := c.attempt(ctx, found); err != nil {
			return err
		}
		if !pause(ctx, began, PollPause(len(found), 0)) {
			return c.interrupted(ctx)
		}
	}
}

// attempt permits the founding, and returns when one of the permits has ended. That is also the case when its node
// has become a member. It returns an error only if the nodes cannot form a cluster.
func (c *Creation) attempt(ctx context.Context, found census) (err error) {
	if c.layout, err = found.layout(); err != nil {
		return err
	}
	if err := c.layout.checkFits(c.Restore); err != nil {
		return err
	}
	founders := c.layout[0]
	plan := founding.Plan{Settings: c.settings()}
	for _, r := range founders {
		plan.Nodes = append(plan.Nodes, founding.Node{Process: Permit{r.Candidate.Instance, plan.Settings}.Process()})
	}
	var renewals sync.WaitGroup
	defer renewals.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reasons := make(chan string)
	for i, r := range founders { // in order, so that of two Creations the same one gets all nodes
		if i == len(founders)-1 {
			c.planned = append(c.planned, plan.Cluster())
		}
		p := Permit{r.Candidate.Instance, plan.Settings}
		if _, err := c.send(ctx, r.Address, PermitRequest{Permit: p}); err != nil {
			c.report(ctx, fmt.Sprintf("%s to accept the permit: %v", r.Empty.Address, err))
			return nil
		}
		renewals.Go(func() {
			defer cancel()
			c.renew(ctx, r, p, reasons)
		})
	}
	c.report(ctx, "the nodes of shard 0 to found the cluster")
	for {
		select {
		case reason := <-reasons:
			c.report(ctx, reason)
		case <-ctx.Done():
			return nil
		}
	}
}

// settings returns those of a new permit.
func (c *Creation) settings() founding.Settings {
	first := c.layout[0][0].Empty
	return founding.Settings{
		Voters: founding.VotersFor(len(c.layout[0])), MaxItemSize: first.MaxItemSize, Evict: first.Evict,
		Permit: rand.Uint64() | 1, Restoring: c.Restore != nil,
	}
}

// renew keeps a permit valid until that fails. It passes on what the node waits for, if reasons has a receiver.
func (c *Creation) renew(ctx context.Context, node Probe, p Permit, reasons chan<- string) {
	for {
		state, err := c.send(ctx, node.Address, PermitRequest{Permit: p, Renew: true})
		if err != nil {
			return
		}
		select {
		case reasons <- node.Empty.Address + ": " + state:
		default:
		}
	}
}

// send returns the node's description of its state, if it has accepted the request.
func (c *Creation) send(ctx context.Context, address string, q PermitRequest) (state string, err error) {
	ctx, cancel := context.WithTimeout(ctx, PermitLifetime)
	defer cancel()
	answer, err := GrantPermit.Call(ctx, Client{Addr: address, Key: c.Key}, q)
	switch {
	case err == nil, errors.Is(err, ErrUnsupported):
		return "", ErrMember
	case answer.Accepted:
		return err.Error(), nil
	}
	return "", err
}

// Await follows Found. It returns when all nodes are ready members, and the slots are balanced.
func (c *Creation) Await(ctx context.Context) (Status, error) {
	founders := c.layout[0]
	for failures, began := 0, time.Now(); ; {
		asked := time.Now()
		status, err := c.status(ctx, founders[failures%len(founders)].Address)
		if err != nil {
			failures++
			c.report(ctx, "the status of the cluster: "+err.Error())
		} else if missing := c.missing(status); missing != "" {
			c.report(ctx, missing)
		} else {
			return status, nil
		}
		if !pause(ctx, began, PollPause(len(c.layout)*len(founders), time.Since(asked))) {
			return Status{}, c.interrupted(ctx)
		}
	}
}

func (c *Creation) status(ctx context.Context, address string) (Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	return Client{Addr: address, Key: c.Key}.Status(ctx)
}

// report notes what the Creation waits for. Reasons that follow from the end of ctx do not replace others.
func (c *Creation) report(ctx context.Context, reasons ...string) {
	if ctx.Err() != nil && len(c.reasons) > 0 {
		return
	}
	c.reasons = nil
	for _, reason := range reasons {
		c.reasons = append(c.reasons, "waiting for "+textio.Line(reason))
	}
	if c.Waiting != nil {
		c.Waiting(c.reasons)
	}
}

// interrupted joins the last reasons, each with the error of ctx as its cause.
func (c *Creation) interrupted(ctx context.Context) error {
	var reasons []error
	for _, reason := range c.reasons {
		reasons = append(reasons, &Error{Text: reason, Cause: ctx.Err()})
	}
	return cmp.Or(errors.Join(reasons...), ctx.Err())
}
