package rpc

import (
	"cmp"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/wire"
)

func serveSend(c *call, m *api.SendRequest) (*api.SendResponse, error) {
	if err := c.checkNames(wire.Send, m.Mailbox); err != nil {
		return nil, err
	}
	d, err := c.serveCoordination(m, lock.Request{Op: lock.Send, Names: []string{m.Mailbox}, Body: m.Body}, nil, nil)
	return &api.SendResponse{Number: d.Number}, err
}

func serveReceive(c *call, m *api.ReceiveRequest) (*api.ReceiveResponse, error) {
	if err := c.checkNames(wire.Receive, m.Mailbox); err != nil {
		return nil, err
	}
	d, err := c.serveCoordination(m, lock.Request{Op: lock.Receive, Names: []string{m.Mailbox}}, nil, m.Wait)
	return &api.ReceiveResponse{Number: d.Number, Body: d.Body}, err
}

func serveTake(c *call, m *api.TakeRequest) (*api.TakeResponse, error) {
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
}

func serveAck(c *call, m *api.AckRequest) (*api.AckResponse, error) {
	r, err := c.planLeased(wire.Ack, m.Lease, m.Mailbox, m.Number, m.Token)
	if err != nil {
		return nil, err
	}
	_, err = c.serveCoordination(m, r, nil, nil)
	return &api.AckResponse{}, err
}

func serveExtend(c *call, m *api.ExtendRequest) (*api.ExtendResponse, error) {
	r, err := c.planLeased(wire.Lease, m.Lease, m.Mailbox, m.Number, m.Token)
	if err != nil {
		return nil, err
	}
	if r.TTL, err = millis("ttl", m.Ttl, false); err != nil {
		return nil, err
	}
	d, err := c.coordinate(r, nil)
	return &api.ExtendResponse{Ttl: duration(d.TTL)}, err
}

func serveRelease(c *call, m *api.ReleaseRequest) (*api.ReleaseResponse, error) {
	r, err := c.planLeased(wire.Lease, m.Lease, m.Mailbox, m.Number, m.Token)
	if err != nil {
		return nil, err
	}
	_, err = c.coordinate(r, nil)
	return &api.ReleaseResponse{}, err
}

func serveListMailboxes(c *call, m *api.ListMailboxesRequest) (*api.ListMailboxesResponse, error) {
	q := &backend.Query{Kind: backend.Mailboxes}
	page, next, err := listCoordination(c, m, q, &q.Mailboxes, func(b lock.Mailbox) string { return b.Name })
	reply := &api.ListMailboxesResponse{NextPageToken: next}
	for _, b := range page {
		reply.Mailboxes = append(reply.Mailboxes, &api.Mailbox{
			Name: text(b.Name), Messages: uint32(b.Messages), Leased: uint32(b.Leased), Bytes: uint64(b.Bytes), Waiters: uint32(b.Waiting),
			Delayed: uint32(b.Delayed), Age: duration(b.Age), FullPercent: uint32(b.Percent), Retrying: uint32(b.Retrying),
			MemoryBytes: uint64(b.Memory), LastNumber: b.Position,
		})
	}
	return reply, err
}
