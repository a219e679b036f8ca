package rpc

import (
	"context"

	"weensydb/api"
	"weensydb/internal/wire"
)

// messageService is apart from mailboxService, because a released Go interface cannot gain methods.
type messageService struct{}

func (messageService) Extend(ctx context.Context, m *api.ExtendRequest) (*api.ExtendResponse, error) {
	return unary(ctx, func(c *call) (*api.ExtendResponse, error) {
		r, err := c.planLeased(wire.Lease, m.Lease, m.Mailbox, m.Number, m.Token)
		if err != nil {
			return nil, err
		}
		if r.TTL, err = millis("ttl", m.Ttl, false); err != nil {
			return nil, err
		}
		d, err := c.coordinate(r, nil)
		return &api.ExtendResponse{Ttl: duration(d.TTL)}, err
	})
}

func (messageService) Release(ctx context.Context, m *api.ReleaseRequest) (*api.ReleaseResponse, error) {
	return unary(ctx, func(c *call) (*api.ReleaseResponse, error) {
		r, err := c.planLeased(wire.Lease, m.Lease, m.Mailbox, m.Number, m.Token)
		if err != nil {
			return nil, err
		}
		_, err = c.coordinate(r, nil)
		return &api.ReleaseResponse{}, err
	})
}
