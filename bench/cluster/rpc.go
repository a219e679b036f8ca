//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"

	"connectrpc.com/connect"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb/api"
)

// rpcRows are the rows of -rpc.
func rpcRows() []row {
	return []row{
		{kind: "sets"},
		{kind: "sets-with-ids"},
		{kind: "gets"},
		{kind: "lists"},
		{kind: "transactions"},
		{kind: "locks"},
		{kind: "sets", unpipelined: true},
		{kind: "gets", unpipelined: true},
		{kind: "connect-gets"},
		{kind: "json-gets", unpipelined: true},
	}
}

// An rpcNode is a single node that is called through the gRPC library that etcd's client uses, or a bareConn.
type rpcNode struct{ singleNode }

func (c *rpcNode) dial(context.Context, string) (connection, error) {
	if c.pinned {
		bare, err := dialBare(c.nodes[0].http)
		return newRPCConnection(bare, c.nodes[0].http), err
	}
	return dialRPC(c.nodes[0].http)
}

func dialRPC(addr string) (connection, error) {
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	return newRPCConnection(conn, addr), err
}

func newRPCConnection(conn grpcConn, addr string) rpcConnection {
	http1, http2 := new(http.Transport), &http.Transport{Protocols: new(http.Protocols)}
	http2.Protocols.SetUnencryptedHTTP2(true)
	return rpcConnection{
		grpcConn:   conn,
		transports: []*http.Transport{http1, http2},
		json:       api.NewKVServiceClient(&http.Client{Transport: http1}, "http://"+addr, connect.WithProtoJSON()),
		connect:    api.NewKVServiceClient(&http.Client{Transport: http2}, "http://"+addr),
	}
}

type grpcConn interface {
	grpc.ClientConnInterface
	io.Closer
}

// An rpcConnection has a client for each protocol, which connects when it is first used.
type rpcConnection struct {
	grpcConn
	transports    []*http.Transport
	json, connect api.KVServiceClient // over HTTP/1.1 and HTTP/2
}

func (c rpcConnection) Close() error {
	for _, t := range c.transports {
		t.CloseIdleConnections()
	}
	return c.grpcConn.Close()
}

type protocolKey struct{} // in a context

// getOver returns a get that uses another protocol than gRPC. etcd's client does a plain get.
func getOver(protocol string) operation {
	return func(c *caller, ctx context.Context) error {
		return c.get(context.WithValue(ctx, protocolKey{}, protocol))
	}
}

type withIDs struct{} // a context key

// setWithID is set with a new request ID. etcd has no such thing, and does a plain put.
func (c *caller) setWithID(ctx context.Context) error {
	return c.set(context.WithValue(ctx, withIDs{}, true))
}

func (c rpcConnection) set(ctx context.Context, key string, value []byte) error {
	request := &api.PutRequest{Key: []byte(key), Value: value}
	if ctx.Value(withIDs{}) != nil {
		request.RequestId = rand.Text()
	}
	return c.Invoke(ctx, api.KVServicePutProcedure, request, new(api.PutResponse))
}

func (c rpcConnection) get(ctx context.Context, key string) ([]byte, error) {
	request, reply := &api.GetRequest{Key: []byte(key)}, new(api.GetResponse)
	var err error
	switch ctx.Value(protocolKey{}) {
	case "json":
		reply, err = c.json.Get(ctx, request)
	case "connect":
		reply, err = c.connect.Get(ctx, request)
	default:
		err = c.Invoke(ctx, api.KVServiceGetProcedure, request, reply)
	}
	return reply.GetItem().GetValue(), err
}

func (c rpcConnection) update(ctx context.Context, keys [2]string, values [2][]byte) error {
	var gets, puts api.ExecuteRequest
	for _, key := range keys {
		get := &api.GetRequest{Key: []byte(key)}
		gets.Operations = append(gets.Operations, &api.Operation{Kind: &api.Operation_Get{Get: get}})
	}
	var read api.ExecuteResponse
	if err := c.Invoke(ctx, api.TransactionServiceExecuteProcedure, &gets, &read); err != nil {
		return err
	}
	for i, result := range read.Results {
		unchanged := &api.PutRequest_IfCas{IfCas: result.GetGet().GetItem().GetCas()}
		put := &api.PutRequest{Key: []byte(keys[i]), Value: values[i], Condition: unchanged}
		puts.Operations = append(puts.Operations, &api.Operation{Kind: &api.Operation_Put{Put: put}})
	}
	return c.Invoke(ctx, api.TransactionServiceExecuteProcedure, &puts, new(api.ExecuteResponse))
}

func (c rpcConnection) lockCycle(ctx context.Context, name string) error {
	var locked api.LockResponse
	request := &api.LockRequest{Names: []string{name}, Ttl: durationpb.New(lockTTL)}
	if err := c.Invoke(ctx, api.LockServiceLockProcedure, request, &locked); err != nil {
		return err
	}
	return c.Invoke(ctx, api.LockServiceUnlockProcedure, &api.UnlockRequest{Lease: locked.Lease}, new(api.UnlockResponse))
}

func (c rpcConnection) list(ctx context.Context, i int) ([][]byte, error) {
	var page api.ListResponse
	request := &api.ListRequest{Prefix: []byte("k"), After: []byte(key(i)), PageSize: pageItems}
	err := c.Invoke(ctx, api.KVServiceListProcedure, request, &page)
	values := make([][]byte, 0, pageItems)
	for _, item := range page.Items {
		values = append(values, item.Value)
	}
	return values, err
}
