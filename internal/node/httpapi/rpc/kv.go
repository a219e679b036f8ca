package rpc

import (
	"weensydb/api"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

func serveGet(c *call, m *api.GetRequest) (*api.GetResponse, error) {
	req, err := c.planGet(m)
	if err != nil {
		return nil, err
	}
	out, err := c.executeItem(req, nil)
	if err != nil {
		return nil, err
	}
	return getResponse(m.Key, out), nil
}

// write returns the handler of a call that changes one item.
func write[Request mutation, Response any](
	plan func(*call, Request) (store.Request, error), respond func(*store.Outcome) *Response,
) func(*call, Request) (*Response, error) {
	return func(c *call, m Request) (*Response, error) {
		req, err := plan(c, m)
		if err != nil {
			return nil, err
		}
		receipt, err := c.receipt(m)
		if err != nil {
			return nil, err
		}
		out, err := c.executeItem(req, receipt)
		if err != nil {
			return nil, err
		}
		return respond(out), nil
	}
}

// executeItem executes a request on one item. With a receipt, that takes a transaction.
func (c *call) executeItem(req store.Request, receipt *store.Receipt) (*store.Outcome, error) {
	whole := req
	whole.KeepIfRefused = req.Op == store.Set // a call that is not executed changes nothing
	if receipt != nil {
		whole = store.Request{Op: store.Transact, Tx: &store.Transaction{Requests: []store.Request{req}, Outcomes: make([]store.Outcome, 1), Receipt: receipt}}
	}
	res, err := c.execute(whole)
	switch {
	case err != nil:
		return nil, err
	case receipt != nil:
		return &whole.Tx.Outcomes[0], statusError(&req, &res.Outcome)
	}
	return &res.Outcome, statusError(&req, &res.Outcome)
}

func (c *call) planGet(m *api.GetRequest) (store.Request, error) {
	return store.Request{Op: store.Get, Key: m.Key}, c.checkKeys(wire.Get, m.Key)
}

func (c *call) planPut(m *api.PutRequest) (req store.Request, err error) {
	req = store.Request{Op: store.Set, Key: m.Key, Value: m.Value, Flags: m.Flags}
	op := wire.Set
	switch condition := m.Condition.(type) {
	case *api.PutRequest_IfCas:
		op, req.HasCompare, req.Compare = wire.CAS, true, condition.IfCas
	case *api.PutRequest_IfExists:
		if op, req.Op = wire.Add, store.Add; condition.IfExists {
			op, req.Op = wire.Replace, store.Replace
		}
	}
	if err := c.checkKeys(op, m.Key); err != nil {
		return req, err
	}
	at := m.GetExpireTime()
	switch {
	case at == nil:
		req.Expiry, err = c.expiryIn(m.GetTtl())
	case at.CheckValid() != nil:
		err = errInvalid("expire_time is out of range")
	default:
		req.Expiry = max(store.Expired, at.AsTime().UnixMilli())
	}
	return req, err
}

func (c *call) planDelete(m *api.DeleteRequest) (store.Request, error) {
	return store.Request{Op: store.Delete, Key: m.Key, HasCompare: m.IfCas != nil, Compare: m.GetIfCas()}, c.checkKeys(wire.Delete, m.Key)
}

func (c *call) planIncrement(m *api.IncrementRequest) (req store.Request, err error) {
	req = store.Request{Op: store.Incr, Key: m.Key, Delta: uint64(m.Delta), Vivify: m.Initial != nil, Initial: m.GetInitial()}
	op := wire.Incr
	if m.Delta < 0 {
		op, req.Op, req.Delta = wire.Decr, store.Decr, -req.Delta
	}
	if err = c.checkKeys(op, m.Key); err == nil {
		req.VivifyExpiry, err = c.expiryIn(m.Ttl)
	}
	return req, err
}

func (c *call) planTouch(m *api.TouchRequest) (req store.Request, err error) {
	req = store.Request{Op: store.Touch, Key: m.Key}
	if err = c.checkKeys(wire.Touch, m.Key); err == nil {
		req.Expiry, err = c.expiryIn(m.Ttl)
	}
	return req, err
}

func item(key, value []byte, it *store.Item) *api.Item {
	return &api.Item{Key: key, Value: value, Flags: it.Flags, Cas: it.CAS, ExpireTime: timestamp(it.Expiry), Size: uint32(len(value))}
}

func getResponse(key []byte, out *store.Outcome) *api.GetResponse {
	if out.Status != store.OK {
		return &api.GetResponse{}
	}
	return &api.GetResponse{Item: item(key, out.Value, &out.Item)}
}

func putResponse(out *store.Outcome) *api.PutResponse { return &api.PutResponse{Cas: out.Item.CAS} }

func incrementResponse(out *store.Outcome) *api.IncrementResponse {
	return &api.IncrementResponse{Value: out.Number, Cas: out.Item.CAS}
}

func emptyResponse[Response any](*store.Outcome) *Response { return new(Response) }
