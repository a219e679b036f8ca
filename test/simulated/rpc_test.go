package simulated

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb/api"
	"weensydb/client"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/testutil/linear"
)

// An rpcUser makes gRPC calls over HTTP/2, or Connect calls over HTTP/1.1. With request IDs it repeats
// a call until it has the result.
type rpcUser struct {
	load    *load
	withIDs bool
	http    *http.Client

	kv           api.KVServiceClient
	transactions api.TransactionServiceClient
	locks        api.LockServiceClient
	mailboxes    api.MailboxServiceClient
	messages     api.MessageServiceClient
	prefixes     api.PrefixServiceClient
	watches      api.WatchServiceClient
}

func newRPCUser(l *load, m *machine, rng *rand.Rand) *rpcUser {
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, patience)
			defer cancel()
			return network.Default.Dial(ctx, address)
		},
	}
	options := []connect.ClientOption{connect.WithAcceptCompression("gzip", nil, nil)} // compression would dominate the CPU time
	if rng.IntN(2) == 0 {
		options = append(options, connect.WithGRPC())
		transport.Protocols = new(http.Protocols)
		transport.Protocols.SetUnencryptedHTTP2(true)
	}
	c, url := &http.Client{Transport: transport}, "http://"+m.httpAddr()
	return &rpcUser{
		load: l, withIDs: rng.IntN(2) == 0, http: c,
		kv:           api.NewKVServiceClient(c, url, options...),
		transactions: api.NewTransactionServiceClient(c, url, options...),
		locks:        api.NewLockServiceClient(c, url, options...),
		mailboxes:    api.NewMailboxServiceClient(c, url, options...),
		messages:     api.NewMessageServiceClient(c, url, options...),
		prefixes:     api.NewPrefixServiceClient(c, url, options...),
		watches:      api.NewWatchServiceClient(c, url, options...),
	}
}

func (u *rpcUser) close() { u.http.CloseIdleConnections() }

func (u *rpcUser) newID() string {
	if !u.withIDs {
		return ""
	}
	return u.load.unique("request")
}

var transientReasons = []api.Reason{
	api.Reason_REASON_CANCELED, api.Reason_REASON_NO_DISK, api.Reason_REASON_KEY_HELD, api.Reason_REASON_OVERLOADED,
}

// judgeRPC turns the errors that a fault may cause into a *failure. Others are the result of the call.
func judgeRPC(err error) error {
	transient := connect.CodeOf(err) == connect.CodeUnavailable || slices.Contains(transientReasons, api.FailureOf(err).GetReason())
	switch {
	case connect.IsWireError(err) && !transient:
		return err
	case api.NotExecuted(err):
		return failed(refused, err)
	}
	return failed(unknown, err)
}

// call makes a call, and repeats it if it has a request ID.
func call[Request, Response any](u *rpcUser, method func(context.Context, *Request) (*Response, error), request *Request, id string) (*Response, error) {
	ctx, cancel := u.load.context()
	defer cancel()
	soFar := refused
	for {
		response, err := method(ctx, request)
		f, transient := errors.AsType[*failure](judgeRPC(err))
		if !transient {
			return response, err
		}
		if f.outcome == unknown {
			soFar = unknown
		}
		if id == "" || ctx.Err() != nil || u.load.strict.Load() {
			return nil, failed(soFar, err)
		}
		u.load.counts.add("calls repeated with a request ID", 1)
		time.Sleep(200 * time.Millisecond)
	}
}

func hasReason(err error, reason api.Reason) bool { return api.FailureOf(err).GetReason() == reason }

func operationOf(op linear.Op) *api.Operation {
	key := []byte(op.KeyName())
	switch op.Verb {
	case linear.Get:
		return &api.Operation{Kind: &api.Operation_Get{Get: &api.GetRequest{Key: key}}}
	case linear.Count:
		return &api.Operation{Kind: &api.Operation_Increment{Increment: &api.IncrementRequest{Key: key, Delta: signedDelta(op)}}}
	}
	put := &api.PutRequest{Key: key, Value: []byte(op.Value)}
	if op.Mode == linear.ModeAdd {
		put.Condition = &api.PutRequest_IfExists{IfExists: false}
	} else if op.Token != 0 {
		put.Condition = &api.PutRequest_IfCas{IfCas: op.Token}
	}
	return &api.Operation{Kind: &api.Operation_Put{Put: put}}
}

func (u *rpcUser) execute(op linear.Op) (linear.Answer, error) {
	got, err := u.perform(op, u.newID())
	failure := api.FailureOf(err)
	status, isResult := map[api.Reason]linear.Status{
		api.Reason_REASON_NOT_FOUND: linear.NotFound, api.Reason_REASON_EXISTS: linear.NotStored, api.Reason_REASON_CAS_MISMATCH: linear.Exists,
	}[failure.GetReason()]
	if isResult {
		return linear.Answer{Status: status, Failed: int(failure.GetOperation())}, nil
	}
	return got, err
}

func (u *rpcUser) perform(op linear.Op, id string) (linear.Answer, error) {
	switch operation := operationOf(op); op.Verb {
	case linear.Get:
		reply, err := call(u, u.kv.Get, operation.GetGet(), "")
		return found(reply.GetItem().GetValue(), reply.GetItem().GetCas()), err
	case linear.Count:
		operation.GetIncrement().RequestId = id
		reply, err := call(u, u.kv.Increment, operation.GetIncrement(), id)
		return found(fmt.Append(nil, reply.GetValue()), reply.GetCas()), err
	case linear.Store:
		operation.GetPut().RequestId = id
		reply, err := call(u, u.kv.Put, operation.GetPut(), id)
		return linear.Answer{Token: reply.GetCas()}, err
	case linear.Remove:
		_, err := call(u, u.kv.Delete, &api.DeleteRequest{Key: []byte(op.KeyName()), RequestId: id}, id)
		return linear.Answer{}, err
	}
	request := &api.ExecuteRequest{RequestId: id}
	for _, part := range *op.Parts {
		request.Operations = append(request.Operations, operationOf(part))
	}
	reply, err := call(u, u.transactions.Execute, request, id)
	answers := make([]linear.Answer, len(*op.Parts))
	for i, result := range reply.GetResults() {
		switch verb, item := (*op.Parts)[i].Verb, result.GetGet().GetItem(); {
		case verb == linear.Count:
			answers[i] = found(fmt.Append(nil, result.GetIncrement().GetValue()), 0)
		case verb == linear.Get && item == nil:
			answers[i].Status = linear.NotFound
		case verb == linear.Get:
			answers[i] = found(item.Value, item.Cas)
		}
	}
	return linear.Answer{Parts: &answers}, err
}

// confirm is call for a method that needs a current lease.
func confirm[Request, Response any](u *rpcUser, method func(context.Context, *Request) (*Response, error), request *Request, id string) (bool, error) {
	_, err := call(u, method, request, id)
	if hasReason(err, api.Reason_REASON_LEASE_LOST) {
		return false, nil
	}
	return err == nil, err
}

func (u *rpcUser) lock(lease time.Duration) (*grant, error) {
	id := u.newID()
	reply, err := call(u, u.locks.Lock, &api.LockRequest{Names: []string{lockName}, Ttl: durationpb.New(lease), Wait: durationpb.New(shortWait), RequestId: id}, id)
	if hasReason(err, api.Reason_REASON_BUSY) || hasReason(err, api.Reason_REASON_LEASE_LOST) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	g := &grant{fence: reply.Fence}
	g.write = func() (bool, error) {
		id := u.newID()
		return confirm(u, u.transactions.Execute, &api.ExecuteRequest{RequestId: id, Operations: []*api.Operation{
			{Kind: &api.Operation_Fence{Fence: &api.Fence{Name: lockName, Fence: g.fence}}},
			operationOf(linear.Op{Verb: linear.Store, Group: fencedGroup, Value: fmt.Sprint(g.fence)}),
		}}, id)
	}
	g.unlock = func() (bool, error) {
		id := u.newID()
		return confirm(u, u.locks.Unlock, &api.UnlockRequest{Name: lockName, Fence: g.fence, RequestId: id}, id)
	}
	return g, nil
}

func (u *rpcUser) send(body string) error {
	id := u.newID()
	_, err := call(u, u.mailboxes.Send, &api.SendRequest{Mailbox: mailboxName, Body: []byte(body), RequestId: id}, id)
	return err
}

func (u *rpcUser) take() (*message, error) {
	request := &api.TakeRequest{Mailbox: mailboxName, Ttl: durationpb.New(messageLease), Wait: durationpb.New(shortWait), RequestId: u.newID()}
	reply, err := call(u, u.mailboxes.Take, request, request.RequestId)
	if hasReason(err, api.Reason_REASON_BUSY) {
		return nil, nil
	}
	if hasReason(err, api.Reason_REASON_LEASE_LOST) { // an earlier attempt got a message, whose lease has ended
		return nil, failed(unknown, err)
	}
	if err != nil {
		return nil, err
	}
	ack := func() (bool, error) {
		id := u.newID()
		return confirm(u, u.mailboxes.Ack, &api.AckRequest{Mailbox: mailboxName, Number: reply.Number, Token: reply.Token, RequestId: id}, id)
	}
	lease := func(d time.Duration) (bool, error) {
		if d == 0 {
			release := &api.ReleaseRequest{Mailbox: mailboxName, Number: reply.Number, Token: reply.Token}
			return confirm(u, u.messages.Release, release, "")
		}
		extend := &api.ExtendRequest{Mailbox: mailboxName, Number: reply.Number, Token: reply.Token, Ttl: durationpb.New(d)}
		return confirm(u, u.messages.Extend, extend, "")
	}
	return &message{string(reply.Body), ack, lease}, nil
}

func (u *rpcUser) deletePrefix(prefix string) error {
	_, err := call(u, u.prefixes.DeletePrefix, &api.DeletePrefixRequest{Prefix: []byte(prefix)}, "")
	return err
}

// list uses small pages, so that writes happen between them.
func (u *rpcUser) list() (items contents, position uint64, err error) {
	items = contents{}
	request := &api.ListRequest{Prefix: []byte(watched), PageSize: 20}
	for {
		page, err := call(u, u.kv.List, request, "")
		if hasReason(err, api.Reason_REASON_COMPACTED) { // the leader has changed, or slots have moved
			err = failed(refused, err)
		}
		if err != nil {
			return nil, 0, err
		}
		for _, item := range page.Items {
			items[string(item.Key)] = version{string(item.Value), item.Cas}
		}
		if page.NextPageToken == "" {
			return items, page.Position, nil
		}
		request.PageToken = page.NextPageToken
	}
}

func (u *rpcUser) watch(ctx context.Context, after uint64) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		silence := time.AfterFunc(patience, cancel)
		defer silence.Stop()
		stream, err := u.watches.Watch(ctx, &api.WatchRequest{Prefix: []byte(watched), After: &after})
		if err != nil {
			yield(client.Event{}, judgeRPC(err))
			return
		}
		defer stream.Close()
		defer cancel() // or Close would wait for the end of the stream
		for stream.Receive() {
			silence.Reset(patience)
			if !yield(eventOf(stream.Msg()), nil) {
				return
			}
		}
		if hasReason(stream.Err(), api.Reason_REASON_COMPACTED) {
			yield(client.Event{}, client.ErrCompacted)
			return
		}
		yield(client.Event{}, cmp.Or(judgeRPC(stream.Err()), errors.New("the stream has ended without an error")))
	}
}

var changeKinds = map[api.Change_Kind]client.ChangeKind{
	api.Change_KIND_PUT: client.Stored, api.Change_KIND_DELETE: client.Deleted, api.Change_KIND_FLUSH: client.Flushed,
}

func eventOf(response *api.WatchResponse) client.Event {
	event := client.Event{Position: response.Position}
	for _, change := range response.Changes {
		item := client.Item{Key: string(change.Item.GetKey()), Value: change.Item.GetValue(), CAS: change.Item.GetCas()}
		event.Changes = append(event.Changes, client.Change{Kind: changeKinds[change.Kind], Item: item})
	}
	return event
}
