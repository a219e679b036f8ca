package rpc

import (
	"crypto/rand"
	"encoding/hex"
	"strings"
	"unicode"

	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/audit"
	"weensydb/internal/backend/auth"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

func serveLock(c *call, m *api.LockRequest) (*api.LockResponse, error) {
	if err := c.checkNames(wire.Lock, m.Names...); err != nil {
		return nil, err
	}
	if err := checkHolder(m.Holder); err != nil {
		return nil, err
	}
	identity, err := c.database()
	if err != nil {
		return nil, err
	}
	d, err := c.serveCoordination(m, lock.Request{Op: lock.Lock, Names: m.Names}, m.Ttl, m.Wait)
	lease := &api.Lease{Identity: identity, Name: m.Names[0], Number: d.Number}
	return &api.LockResponse{Fence: d.Number, Ttl: duration(d.TTL), Waited: duration(d.Waited), Lease: lease}, err
}

func serveRenew(c *call, m *api.RenewRequest) (*api.RenewResponse, error) {
	r, err := c.planLeased(wire.Renew, m.Lease, m.Name, m.Fence, 0)
	if err != nil {
		return nil, err
	}
	d, err := c.serveCoordination(m, r, m.Ttl, nil)
	return &api.RenewResponse{Ttl: duration(d.TTL)}, err
}

func serveUnlock(c *call, m *api.UnlockRequest) (*api.UnlockResponse, error) {
	r, err := c.planLeased(wire.Unlock, m.Lease, m.Name, m.Fence, 0)
	if err != nil {
		return nil, err
	}
	if c.byOperator() {
		c.options.Audit.Requested(c.action(wire.Unlock.String(), audit.Text("name", []byte(r.Names[0]))))
	}
	_, err = c.serveCoordination(m, r, nil, nil)
	return &api.UnlockResponse{}, err
}

func serveListLocks(c *call, m *api.ListLocksRequest) (*api.ListLocksResponse, error) {
	q := &backend.Query{Kind: backend.Locks, MaxWaiters: shownWaiters}
	page, next, err := listCoordination(c, m, q, &q.Locks, func(h lock.Held) string { return h.Name })
	reply := &api.ListLocksResponse{NextPageToken: next}
	for i, h := range page {
		held := &api.HeldLock{
			Name: text(h.Name), Fence: h.Fence, Ttl: duration(h.Left), Holder: text(h.Holder),
			Waiters: uint32(h.Waiting), Queue: c.queueOf(q.Waiters[i]),
		}
		if h.Age > 0 {
			held.Since = duration(h.Age)
		}
		reply.Locks = append(reply.Locks, held)
	}
	return reply, err
}

// shownWaiters is how many waiters of a lock are listed.
const shownWaiters = 5

func (c *call) queueOf(waiters []lock.Queued) (queue []*api.Waiter) {
	for _, q := range waiters {
		w := &api.Waiter{Waited: duration(q.Waited), WaitLeft: duration(q.Left), Locks: uint32(q.Locks)}
		if c.User == nil || c.grant.Has(auth.Admin) { // as for "stats conns"
			w.Address, w.User = text(q.Client.Address), q.Client.User
		}
		queue = append(queue, w)
	}
	return queue
}

// A pageRequest asks for a page of locks or mailboxes.
type pageRequest interface {
	GetPrefix() string
	GetPageToken() string
	GetPageSize() uint32
}

// listCoordination authorizes m, and returns its page and the next token once the page is stable.
// answer is the field of q that holds the page.
func listCoordination[T any](c *call, m pageRequest, q *backend.Query, answer *[]T, name func(T) string) (page []T, next string, err error) {
	if err := c.checkPrefix([]byte(m.GetPrefix())); err != nil {
		return nil, "", err
	}
	c.unobserve()
	if err := c.needLog("locks or mailboxes"); err != nil {
		return nil, "", err
	}
	after, err := tokens.DecodeString(m.GetPageToken())
	if err != nil {
		return nil, "", errToken()
	}
	size := pageSize(m.GetPageSize())
	q.Range = lock.Range{Prefix: m.GetPrefix(), After: string(after), Limit: size + 1}
	if err := c.ask(q); err != nil {
		return nil, "", err
	}
	if page = *answer; len(page) > size {
		page, next = page[:size], tokens.EncodeToString([]byte(name(page[size-1])))
	}
	if err := c.reserve(replyCopies * q.AnswerBytes()); err != nil {
		return nil, "", err
	}
	return page, next, c.await(q.Barrier)
}

// serveCoordination validates and executes the authorized call m, which r stands for.
func (c *call) serveCoordination(m mutation, r lock.Request, ttl, wait *durationpb.Duration) (d lock.Decision, err error) {
	leased := r.Op == lock.Lock || r.Op == lock.Renew || leasesMessage(r.Op)
	if r.TTL, err = millis("ttl", ttl, !leased); err != nil {
		return d, err
	}
	if r.Wait, err = millis("wait", wait, true); err != nil {
		return d, err
	}
	receipt, err := c.receipt(m)
	if err != nil {
		return d, err
	}
	if receipt != nil && (r.Op == lock.Lock || r.Wait > 0) { // a retry takes the place of the first in the queue
		r.ID, r.Owner = hex.EncodeToString(receipt.ID[:])+hex.EncodeToString(receipt.Digest[:8]), backend.OwnerOf(c.User)
	}
	if m, ok := m.(*api.LockRequest); ok && m.Holder != "" {
		r.ID, r.Owner = labeledID(m.Holder, r.ID), backend.OwnerOf(c.User)
	}
	return c.coordinate(r, receipt)
}

// maxHolder limits a label, in bytes, so that it fits into the ID of a lock request.
const maxHolder = 128

func checkHolder(label string) error {
	separates := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
	if len(label) > maxHolder || strings.ContainsFunc(label, separates) {
		return errInvalid("a holder may have at most %d bytes, without spaces or control characters", maxHolder)
	}
	return nil
}

// labeledID returns the ID of a lock request that names its holder. Requests with equal IDs share
// a grant, so a call without an id gets a random one.
func labeledID(label, id string) string {
	if id == "" {
		id = rand.Text()
	}
	return "@" + label + "/" + id
}

// coordinate executes an authorized request about locks or mailboxes. receipt may be nil.
func (c *call) coordinate(r lock.Request, receipt *store.Receipt) (lock.Decision, error) {
	if r.Client.Address = c.Remote; c.User != nil {
		r.Client.User = c.User.Name
	}
	req := backend.Coordinate(r)
	req.Lock.Receipt = receipt
	res, err := c.execute(req)
	if err == nil {
		err = statusError(&req, &res.Outcome)
	}
	if err != nil {
		return lock.Decision{}, err
	}
	return req.Lock.Answer, nil
}
