package rpc

import (
	"slices"
	"time"
	"unsafe"

	"google.golang.org/protobuf/types/known/timestamppb"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/audit"
	"weensydb/internal/backend/auth"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

func serveExecute(c *call, m *api.ExecuteRequest) (*api.ExecuteResponse, error) {
	if err := c.authorize(wire.Commit); err != nil {
		return nil, err
	}
	receipt, err := c.receipt(m)
	if err != nil {
		return nil, err
	}
	tx := &store.Transaction{Receipt: receipt}
	results, err := c.transact(tx, m.Operations)
	return &api.ExecuteResponse{Results: results, Position: tx.Number}, err
}

func servePrepare(c *call, m *api.PrepareRequest) (*api.PrepareResponse, error) {
	if err := c.checkTransactionName(wire.Prepare, m.Name); err != nil {
		return nil, err
	}
	tx := &store.Transaction{Name: m.Name, Owner: backend.OwnerOf(c.User)}
	results, err := c.transact(tx, m.Operations)
	return &api.PrepareResponse{Results: results, Repeated: tx.Repeated}, err
}

func serveCommit(c *call, m *api.CommitRequest) (*api.CommitResponse, error) {
	position, err := c.settle(wire.CommitPrepared, m.Name)
	return &api.CommitResponse{Position: position}, err
}

func serveAbort(c *call, m *api.AbortRequest) (*api.AbortResponse, error) {
	_, err := c.settle(wire.AbortPrepared, m.Name)
	return &api.AbortResponse{}, err
}

// checkTransactionName authorizes op. Prefixes do not apply to the name of a transaction.
func (c *call) checkTransactionName(op wire.Op, name string) error {
	if refusal := backend.CheckName(name); refusal != nil {
		return failureOf(refusal)
	}
	return c.authorize(op)
}

func (c *call) settle(op wire.Op, name string) (position uint64, err error) {
	if err := c.checkTransactionName(op, name); err != nil {
		return 0, err
	}
	if op == wire.AbortPrepared || c.byOperator() {
		c.options.Audit.Requested(c.action(op.String(), audit.Text("name", []byte(name))))
	}
	req := store.Request{Op: backend.Operations[op].Store, Key: []byte(name)}
	req.Owner, req.Admin = backend.OwnerOf(c.User), c.grant.Has(auth.Admin)
	res, err := c.execute(req)
	if err != nil {
		return 0, err
	}
	return res.Number, statusError(&req, &res.Outcome)
}

// shownKeys is how many keys of a prepared transaction are listed.
const shownKeys = 16

func serveListPrepared(c *call, m *api.ListPreparedRequest) (*api.ListPreparedResponse, error) {
	if err := c.authorize(wire.ListPrepared); err != nil {
		return nil, err
	}
	c.unobserve()
	if err := c.needLog("prepared transactions"); err != nil {
		return nil, err
	}
	q := &backend.Query{Kind: backend.Prepared}
	if err := c.ask(q); err != nil {
		return nil, err
	}
	all := q.Prepared
	if c.User != nil && c.grant.Restricted() {
		all = slices.DeleteFunc(all, func(h store.Holding) bool { return !h.Within(c.grant.Permits) })
	}
	reply := &api.ListPreparedResponse{}
	for _, h := range all {
		keys := h.Keys
		if len(m.KeyPrefix) > 0 {
			if keys = keysWithPrefix(keys, m.KeyPrefix); len(keys) == 0 {
				continue
			}
		}
		p := &api.PreparedTransaction{Name: text(h.Name), PrepareTime: timestamppb.New(time.UnixMilli(h.Since)), KeyCount: uint32(len(h.Keys))}
		size := itemOverhead + len(h.Name)
		for _, key := range keys[:min(len(keys), shownKeys)] {
			p.Keys, size = append(p.Keys, []byte(key)), size+len(key)
		}
		if err := c.reserve(replyCopies * size); err != nil {
			return nil, err
		}
		reply.Transactions = append(reply.Transactions, p)
	}
	return reply, c.await(q.Barrier)
}

// keysWithPrefix returns a sorted selection of keys.
func keysWithPrefix(keys []string, prefix []byte) (found []string) {
	for _, key := range keys {
		if len(key) >= len(prefix) && key[:len(prefix)] == string(prefix) {
			found = append(found, key)
		}
	}
	slices.Sort(found)
	return found
}

// stepCost is the memory that one step of a transaction takes while it is executed.
const stepCost = int(unsafe.Sizeof(store.Request{})+unsafe.Sizeof(store.Outcome{})) + 2*itemOverhead

// transact adds the operations to tx, executes it and returns their results.
func (c *call) transact(tx *store.Transaction, operations []*api.Operation) ([]*api.Result, error) {
	if len(operations) == 0 {
		return nil, errInvalid("a transaction needs an operation")
	}
	if err := c.reserve(min(len(operations), store.MaxRequests) * stepCost); err != nil {
		return nil, err
	}
	var owners []int // the operation of each request
	for i, operation := range operations {
		var err error
		if tx.Requests, err = c.planOperation(tx.Requests, operation); err != nil {
			return nil, errOperation(i+1, err)
		}
		if refusal := backend.CheckSteps(len(tx.Requests)); refusal != nil {
			return nil, failureOf(refusal)
		}
		for len(owners) < len(tx.Requests) {
			owners = append(owners, i)
		}
	}
	tx.Outcomes = make([]store.Outcome, len(tx.Requests))
	req := store.Request{Op: store.Transact, Tx: tx}
	if err := c.check(&req); tx.Failed > 0 {
		return nil, errOperation(owners[tx.Failed-1]+1, err)
	}
	res, err := c.execute(req)
	switch {
	case err != nil:
		return nil, err
	case res.Status != store.OK && backend.Step(&req) != &req:
		return nil, errOperation(owners[tx.Failed-1]+1, statusError(backend.Step(&req), &res.Outcome))
	case res.Status != store.OK, tx.Repeated:
		return nil, statusError(&req, &res.Outcome)
	}
	results := make([]*api.Result, len(operations))
	for step, i := range owners {
		results[i] = result(operations[i], &tx.Outcomes[step])
	}
	return results, nil
}

// planOperation appends the requests that an operation stands for.
func (c *call) planOperation(requests []store.Request, operation *api.Operation) (_ []store.Request, err error) {
	var req store.Request
	var r lock.Request
	var m mutation
	switch kind := operation.GetKind().(type) {
	case *api.Operation_Get:
		req, err = c.planGet(kind.Get)
	case *api.Operation_Put:
		m = kind.Put
		req, err = c.planPut(kind.Put)
	case *api.Operation_Delete:
		m = kind.Delete
		req, err = c.planDelete(kind.Delete)
	case *api.Operation_Increment:
		m = kind.Increment
		req, err = c.planIncrement(kind.Increment)
	case *api.Operation_Touch:
		m = kind.Touch
		req, err = c.planTouch(kind.Touch)
	case *api.Operation_Exchange:
		req = store.Request{Op: store.Exchange, Key: kind.Exchange.Key, Key2: kind.Exchange.OtherKey}
		err = c.checkKeys(wire.Exchange, req.Key, req.Key2)
	case *api.Operation_Check:
		return backend.AppendCheck(requests, kind.Check.Key, kind.Check.Cas), c.checkKeys(wire.Get, kind.Check.Key)
	case *api.Operation_Fence:
		r, err = c.planLeased(wire.Fence, kind.Fence.Lease, kind.Fence.Name, kind.Fence.Fence, 0)
		req = backend.Coordinate(r)
	case *api.Operation_Ack:
		m = kind.Ack
		r, err = c.planLeased(wire.Ack, kind.Ack.Lease, kind.Ack.Mailbox, kind.Ack.Number, kind.Ack.Token)
		req = backend.Coordinate(r)
	case *api.Operation_Send:
		req, err = c.planSend(kind.Send)
	default:
		err = errInvalid("its kind is missing or unknown")
	}
	if err == nil && m != nil && m.GetRequestId() != "" {
		err = errInvalid("only the whole transaction can have a request ID")
	}
	return append(requests, req), err
}

func (c *call) planSend(m *api.Send) (store.Request, error) {
	if err := c.checkNames(wire.Send, m.Mailbox); err != nil {
		return store.Request{}, err
	}
	delay, err := millis("delay", m.Delay, true)
	return backend.Send(m.Mailbox, m.Body, delay), err
}

func result(operation *api.Operation, out *store.Outcome) *api.Result {
	switch kind := operation.Kind.(type) {
	case *api.Operation_Get:
		return &api.Result{Kind: &api.Result_Get{Get: getResponse(kind.Get.Key, out)}}
	case *api.Operation_Put:
		return &api.Result{Kind: &api.Result_Put{Put: putResponse(out)}}
	case *api.Operation_Increment:
		return &api.Result{Kind: &api.Result_Increment{Increment: incrementResponse(out)}}
	}
	return &api.Result{}
}
