package rpc

import (
	"context"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/lock"
	"weensydb/wire"
)

type mailboxService struct{}

func (mailboxService) Send(ctx context.Context, m *api.SendRequest) (*api.SendResponse, error) {
	return unary(ctx, func(c *call) (*api.SendResponse, error) {
		d, err := c.serveCoordination(wire.Send, m, lock.Request{Names: []string{m.Mailbox}, Body: m.Body}, nil, nil)
		return &api.SendResponse{Number: d.Number}, err
	})
}

func (mailboxService) Receive(ctx context.Context, m *api.ReceiveRequest) (*api.ReceiveResponse, error) {
	return unary(ctx, func(c *call) (*api.ReceiveResponse, error) {
		d, err := c.serveCoordination(wire.Receive, m, lock.Request{Names: []string{m.Mailbox}}, nil, m.Wait)
		return &api.ReceiveResponse{Number: d.Number, Body: d.Body}, err
	})
}

func (mailboxService) Take(ctx context.Context, m *api.TakeRequest) (*api.TakeResponse, error) {
	return unary(ctx, func(c *call) (*api.TakeResponse, error) {
		d, err := c.serveCoordination(wire.Take, m, lock.Request{Names: []string{m.Mailbox}}, m.Ttl, m.Wait)
		return &api.TakeResponse{Number: d.Number, Body: d.Body, Token: d.Token}, err
	})
}

func (mailboxService) Ack(ctx context.Context, m *api.AckRequest) (*api.AckResponse, error) {
	return unary(ctx, func(c *call) (*api.AckResponse, error) {
		_, err := c.serveCoordination(wire.Ack, m, ack(m), nil, nil)
		return &api.AckResponse{}, err
	})
}

func ack(m *api.AckRequest) lock.Request {
	return lock.Request{Op: lock.Ack, Names: []string{m.Mailbox}, Number: m.Number, Token: m.Token}
}

func (mailboxService) ListMailboxes(ctx context.Context, m *api.ListMailboxesRequest) (*api.ListMailboxesResponse, error) {
	return unary(ctx, func(c *call) (*api.ListMailboxesResponse, error) {
		q := &backend.Query{Kind: backend.Mailboxes}
		page, next, err := listCoordination(c, m, q, &q.Mailboxes, func(b lock.Mailbox) string { return b.Name })
		reply := &api.ListMailboxesResponse{NextPageToken: next}
		for _, b := range page {
			reply.Mailboxes = append(reply.Mailboxes, &api.Mailbox{
				Name: text(b.Name), Messages: uint32(b.Messages), Leased: uint32(b.Leased), Bytes: uint64(b.Bytes), Waiters: uint32(b.Waiting),
			})
		}
		return reply, err
	})
}
