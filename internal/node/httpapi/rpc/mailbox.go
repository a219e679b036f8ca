package rpc

import (
	"cmp"
	"context"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/wire"
)

type mailboxService struct{}

func (mailboxService) Send(ctx context.Context, m *api.SendRequest) (*api.SendResponse, error) {
	return unary(ctx, func(c *call) (*api.SendResponse, error) {
		if err := c.checkNames(wire.Send, m.Mailbox); err != nil {
			return nil, err
		}
		d, err := c.serveCoordination(m, lock.Request{Op: lock.Send, Names: []string{m.Mailbox}, Body: m.Body}, nil, nil)
		return &api.SendResponse{Number: d.Number}, err
	})
}

func (mailboxService) Receive(ctx context.Context, m *api.ReceiveRequest) (*api.ReceiveResponse, error) {
	return unary(ctx, func(c *call) (*api.ReceiveResponse, error) {
		if err := c.checkNames(wire.Receive, m.Mailbox); err != nil {
			return nil, err
		}
		d, err := c.serveCoordination(m, lock.Request{Op: lock.Receive, Names: []string{m.Mailbox}}, nil, m.Wait)
		return &api.ReceiveResponse{Number: d.Number, Body: d.Body}, err
	})
}

func (mailboxService) Take(ctx context.Context, m *api.TakeRequest) (*api.TakeResponse, error) {
	return unary(ctx, func(c *call) (*api.TakeResponse, error) {
		if err := c.checkNames(wire.Take, m.Mailbox); err != nil {
			return nil, err
		}
		identity, err := c.database()
		if err != nil {
			return nil, err
		}
		d, err := c.serveCoordination(m, lock.Request{Op: lock.Reserve, Names: []string{m.Mailbox}}, m.Ttl, m.Wait)
		reply := &api.TakeResponse{
			Number: d.Number, Body: d.Body, Token: d.Token, Ttl: duration(d.TTL), Waited: duration(d.Waited),
			Lease: &api.Lease{Identity: identity, Name: m.Mailbox, Number: d.Number, Token: d.Token},
		}
		if d.Deliveries > 0 {
			reply.Deliveries, reply.Attempts, reply.Age = d.Deliveries, cmp.Or(d.Attempts, d.Deliveries), duration(d.Age)
		}
		return reply, err
	})
}

func (mailboxService) Ack(ctx context.Context, m *api.AckRequest) (*api.AckResponse, error) {
	return unary(ctx, func(c *call) (*api.AckResponse, error) {
		r, err := c.planLeased(wire.Ack, m.Lease, m.Mailbox, m.Number, m.Token)
		if err != nil {
			return nil, err
		}
		_, err = c.serveCoordination(m, r, nil, nil)
		return &api.AckResponse{}, err
	})
}

func (mailboxService) ListMailboxes(ctx context.Context, m *api.ListMailboxesRequest) (*api.ListMailboxesResponse, error) {
	return unary(ctx, func(c *call) (*api.ListMailboxesResponse, error) {
		q := &backend.Query{Kind: backend.Mailboxes}
		page, next, err := listCoordination(c, m, q, &q.Mailboxes, func(b lock.Mailbox) string { return b.Name })
		reply := &api.ListMailboxesResponse{NextPageToken: next}
		for _, b := range page {
			reply.Mailboxes = append(reply.Mailboxes, &api.Mailbox{
				Name: text(b.Name), Messages: uint32(b.Messages), Leased: uint32(b.Leased), Bytes: uint64(b.Bytes), Waiters: uint32(b.Waiting),
				Delayed: uint32(b.Delayed), Age: duration(b.Age), FullPercent: uint32(b.Percent), Retrying: uint32(b.Retrying),
			})
		}
		return reply, err
	})
}
