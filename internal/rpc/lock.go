package rpc

import (
	"context"
	"encoding/hex"

	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb/api"
	"weensydb/internal/auth"
	"weensydb/lock"
	"weensydb/store"
	"weensydb/wire"
)

type lockService struct{}

func (lockService) Lock(ctx context.Context, m *api.LockRequest) (*api.LockResponse, error) {
	return unary(ctx, func(c *call) (*api.LockResponse, error) {
		d, err := c.serveCoordination(wire.Lock, m, lock.Request{Op: lock.Lock, Names: m.Names}, m.Ttl, m.Wait)
		return &api.LockResponse{Fence: d.Number, Ttl: duration(d.TTL), Waited: duration(d.Waited)}, err
	})
}

func (lockService) Renew(ctx context.Context, m *api.RenewRequest) (*api.RenewResponse, error) {
	return unary(ctx, func(c *call) (*api.RenewResponse, error) {
		d, err := c.serveCoordination(wire.Renew, m, lock.Request{Op: lock.Renew, Names: []string{m.Name}, Number: m.Fence}, m.Ttl, nil)
		return &api.RenewResponse{Ttl: duration(d.TTL)}, err
	})
}

func (lockService) Unlock(ctx context.Context, m *api.UnlockRequest) (*api.UnlockResponse, error) {
	return unary(ctx, func(c *call) (*api.UnlockResponse, error) {
		_, err := c.serveCoordination(wire.Unlock, m, lock.Request{Op: lock.Unlock, Names: []string{m.Name}, Number: m.Fence}, nil, nil)
		return &api.UnlockResponse{}, err
	})
}

func (lockService) ListLocks(ctx context.Context, m *api.ListLocksRequest) (*api.ListLocksResponse, error) {
	return unary(ctx, func(c *call) (*api.ListLocksResponse, error) {
		all, err := listCoordination(c, m.Prefix, c.host.Engine().Locks)
		if err != nil {
			return nil, err
		}
		page, next, err := pageOf(all, func(h lock.Held) string { return h.Name }, m.PageSize, m.PageToken)
		reply := &api.ListLocksResponse{NextPageToken: next}
		for _, h := range page {
			reply.Locks = append(reply.Locks, &api.HeldLock{Name: text(h.Name), Fence: h.Fence, Ttl: duration(h.Left), Waiters: uint32(h.Waiting), Queue: c.queueOf(h)})
		}
		return reply, err
	})
}

// shownWaiters is how many waiters of a lock are listed.
const shownWaiters = 5

func (c *call) queueOf(h lock.Held) (queue []*api.Waiter) {
	if h.Waiting == 0 {
		return nil
	}
	for _, q := range c.host.Engine().LockQueue(h.Name, shownWaiters) {
		w := &api.Waiter{Waited: duration(q.Waited), WaitLeft: duration(q.Left), Locks: uint32(q.Locks)}
		if c.User == nil || c.grant.Has(auth.Admin) { // as for "stats conns"
			w.Address, w.User = text(q.Client.Address), q.Client.User
		}
		queue = append(queue, w)
	}
	return queue
}

// listCoordination authorizes a listing of locks or mailboxes, and returns it once it is stable.
func listCoordination[T any](c *call, prefix string, list func(prefix string) ([]T, uint64)) ([]T, error) {
	if err := c.checkPrefix([]byte(prefix)); err != nil {
		return nil, err
	}
	c.unobserve()
	if err := c.needLog("locks or mailboxes"); err != nil {
		return nil, err
	}
	all, barrier := list(prefix)
	const elementCost = 48
	if err := c.reserve(len(all)*elementCost + min(len(all), maxPageSize)*replyCopies*itemOverhead); err != nil {
		return nil, err
	}
	return all, c.await(barrier)
}

// serveCoordination validates, authorizes and executes the call m, which r stands for.
func (c *call) serveCoordination(op wire.Op, m mutation, r lock.Request, ttl, wait *durationpb.Duration) (d lock.Decision, err error) {
	if err = c.checkNames(op, r.Names...); err != nil {
		return d, err
	}
	leased := r.Op == lock.Lock || r.Op == lock.Renew || r.Op == lock.Take
	if r.TTL, err = millis("ttl", ttl, !leased); err != nil {
		return d, err
	}
	if r.Wait, err = millis("wait", wait, true); err != nil {
		return d, err
	}
	if len(r.Names[0])+len(r.Body) > c.limits.MaxItemSize {
		return d, c.errItemSize()
	}
	receipt, err := c.receipt(m)
	if err != nil {
		return d, err
	}
	if receipt != nil && (r.Op == lock.Lock || r.Wait > 0) { // a retry takes the place of the first in the queue
		r.ID = hex.EncodeToString(receipt.ID[:]) + hex.EncodeToString(receipt.Digest[:8])
	}
	return c.coordinate(r, receipt)
}

// coordinate executes an authorized request about locks or mailboxes. receipt may be nil.
func (c *call) coordinate(r lock.Request, receipt *store.Receipt) (lock.Decision, error) {
	if r.Permits, r.Client.Address = c.permits(), c.Remote; c.User != nil {
		r.Client.User = c.User.Name
	}
	req := coordination(r)
	req.Lock.Receipt = receipt
	res, err := c.execute(&req)
	if err == nil {
		err = statusError(req.Op, res.Status)
	}
	if err != nil {
		return lock.Decision{}, err
	}
	return req.Lock.Answer, decisionError(r.Op, req.Lock.Answer.Status)
}

func coordination(r lock.Request) store.Request {
	return store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: r}}
}
