package rpc

import (
	"context"
	"errors"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb/api"
	"weensydb/client"
	"weensydb/internal/clients/registry"
	"weensydb/internal/wire"
)

func serveRegister(c *call, m *api.RegisterRequest) (*api.RegisterResponse, error) {
	if _, err := millis("ttl", m.Ttl, true); err != nil {
		return nil, err
	}
	e := registry.Endpoint{Addr: m.Address, Load: m.Load, TTL: m.Ttl.AsDuration()}
	return &api.RegisterResponse{}, c.changeLease(wire.Lock, m.Name, e, (*registry.Lease).Renew)
}

func serveDeregister(c *call, m *api.DeregisterRequest) (*api.DeregisterResponse, error) {
	return &api.DeregisterResponse{}, c.changeLease(wire.Unlock, m.Name, registry.Endpoint{Addr: m.Address}, (*registry.Lease).End)
}

// changeLease validates and authorizes the change of a registration, and makes it. That takes
// several writes, so after the first one an error leaves the outcome unknown.
func (c *call) changeLease(op wire.Op, name string, e registry.Endpoint, change func(*registry.Lease, context.Context) error) error {
	if err := registry.Check(name, e); err != nil {
		return nameError(err)
	}
	if err := c.checkNames(op, registry.Prefix(name)+e.Addr); err != nil {
		return err
	}
	db := &nameStore{call: c}
	err := nameError(change(&registry.Lease{DB: db, Name: name, Endpoint: e}, c.ctx))
	if db.changed && api.NotExecuted(err) {
		return errUnknown(err)
	}
	return err
}

func serveResolve(c *call, m *api.ResolveRequest) (*api.ResolveResponse, error) {
	if err := c.checkService(m.Name); err != nil {
		return nil, err
	}
	found, err := registry.Resolve(c.ctx, &nameStore{call: c}, m.Name)
	return &api.ResolveResponse{Endpoints: endpoints(found)}, nameError(err)
}

func serveWatchName(c *call, m *api.WatchNameRequest, to *connect.ServerStream[api.WatchNameResponse]) error {
	if err := c.checkService(m.Name); err != nil {
		return err
	}
	for found, err := range registry.Watch(c.ctx, &nameStore{call: c}, m.Name) {
		if err != nil {
			return nameError(err)
		}
		c.setWriteDeadline(true)
		err = to.Send(&api.WatchNameResponse{Endpoints: endpoints(found)}) // the resolution has reserved its memory
		c.setWriteDeadline(false)
		if err != nil {
			return err
		}
	}
	return nil
}

func serveListNames(c *call, m *api.ListNamesRequest) (*api.ListNamesResponse, error) {
	if err := c.checkPrefix([]byte(registry.Root + m.Prefix)); err != nil {
		return nil, err
	}
	c.unobserve()
	after, err := tokens.DecodeString(m.PageToken)
	if err != nil {
		return nil, errToken()
	}
	services, more, err := registry.List(c.ctx, &nameStore{call: c}, m.Prefix, string(after), pageSize(m.PageSize))
	reply := &api.ListNamesResponse{}
	for _, s := range services {
		reply.Services = append(reply.Services, &api.NamedService{Name: s.Name, Endpoints: endpoints(s.Endpoints)})
	}
	if more {
		reply.NextPageToken = tokens.EncodeToString([]byte(services[len(services)-1].Name))
	}
	return reply, nameError(err)
}

// checkService validates the name of a service and authorizes resolving it.
func (c *call) checkService(name string) error {
	if err := registry.CheckName(name); err != nil {
		return nameError(err)
	}
	return c.checkPrefix([]byte(registry.Prefix(name)))
}

func endpoints(from []registry.Endpoint) (to []*api.Endpoint) {
	for _, e := range from {
		to = append(to, &api.Endpoint{Address: e.Addr, Load: e.Load, Ttl: durationpb.New(e.TTL)})
	}
	return to
}

// nameError translates an error of package registry, which passes on those of a nameStore.
func nameError(err error) error {
	switch {
	case err == nil, api.FailureOf(err) != nil:
		return err
	case errors.Is(err, registry.ErrInvalid):
		return errInvalid("%v", err)
	case errors.Is(err, client.ErrBusy):
		return failure(api.Reason_REASON_BUSY, "%v", err)
	}
	return errInterrupted(err)
}
