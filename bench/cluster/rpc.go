//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"time"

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

// An rpcNode is a single WeensyDB node with default settings. It is called through the gRPC
// library that etcd's client uses.
type rpcNode struct{ *weensyCluster }

func (c *rpcNode) create(ctx context.Context) error {
	n, err := c.add()
	if err != nil {
		return err
	}
	n.args = []string{c.program, "serve", "--dir", c.dir, "--memory", c.memory, "--memcache", n.peer, "--weensy", "", "--http", n.client}
	if n.http = n.client; c.pprof {
		n.args = append(n.args, "--pprof")
	}
	if err := c.start(n); err != nil {
		return err
	}
	_, err = c.leader(ctx)
	return err
}

// leader waits until the node is ready.
func (c *rpcNode) leader(ctx context.Context) (*node, error) {
	return c.nodes[0], c.await(ctx, 20*time.Millisecond, func() error {
		reply, err := http.Get("http://" + c.nodes[0].client + "/readyz")
		if err != nil {
			return err
		}
		if reply.Body.Close(); reply.StatusCode != http.StatusOK {
			return fmt.Errorf("not ready: %s", reply.Status)
		}
		return nil
	})
}

func (c *rpcNode) dial(_ context.Context, addr string) (connection, error) {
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
