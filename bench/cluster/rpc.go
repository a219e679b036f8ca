//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"weensydb/api"
)

// rpcRows are the rows of -rpc.
func rpcRows() []row {
	return []row{
		{kind: "sets"},
		{kind: "sets-with-ids"},
		{kind: "gets"},
		{kind: "sets", unpipelined: true},
		{kind: "gets", unpipelined: true},
	}
}

// An rpcNode is a single node that is called through the gRPC library that etcd's client uses.
type rpcNode struct{ singleNode }

func (c *rpcNode) dial(context.Context, string) (connection, error) {
	return dialRPC(c.nodes[0].http)
}

func dialRPC(addr string) (connection, error) {
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	return rpcConnection{conn}, err
}

type rpcConnection struct{ *grpc.ClientConn }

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
	var reply api.GetResponse
	err := c.Invoke(ctx, api.KVServiceGetProcedure, &api.GetRequest{Key: []byte(key)}, &reply)
	return reply.GetItem().GetValue(), err
}

func (rpcConnection) update(context.Context, [2]string, [2][]byte) error {
	return errors.ErrUnsupported
}
func (rpcConnection) lockCycle(context.Context, string) error { return errors.ErrUnsupported }
