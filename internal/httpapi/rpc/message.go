package rpc

import (
	"context"

	"weensydb/api"
	"weensydb/lock"
	"weensydb/wire"
)

// messageService is apart from mailboxService, because a released Go interface cannot gain methods.
type messageService struct{}

func (messageService) Extend(ctx context.Context, m *api.ExtendRequest) (*api.ExtendResponse, error) {
	return unary(ctx, func(c *call) (*api.ExtendResponse, error) {
		if err := c.checkNames(wire.Lease, m.Mailbox); err != nil {
			return nil, err
		}
		ttl, err := millis("ttl", m.Ttl, false)
		if err != nil {
			return nil, err
		}
		r := lock.Request{Op: lock.Lease, Names: []string{m.Mailbox}, Number: m.Number, Token: m.Token, TTL: ttl}
		d, err := c.coordinate(r, nil)
		return &api.ExtendResponse{Ttl: duration(d.TTL)}, err
	})
}

func (messageService) Release(ctx context.Context, m *api.ReleaseRequest) (*api.ReleaseResponse, error) {
	return unary(ctx, func(c *call) (*api.ReleaseResponse, error) {
		if err := c.checkNames(wire.Lease, m.Mailbox); err != nil {
			return nil, err
		}
		r := lock.Request{Op: lock.Lease, Names: []string{m.Mailbox}, Number: m.Number, Token: m.Token}
		_, err := c.coordinate(r, nil)
		return &api.ReleaseResponse{}, err
	})
}
