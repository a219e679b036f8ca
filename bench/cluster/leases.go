//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb/api"
)

const (
	lockName = "held"
	lockTTL  = time.Minute // longer than a trial's load, so that one lost renewal does not fail the others
)

// A holder is a connection that can hold a lock. The token is valid on any connection.
type holder interface {
	acquire(ctx context.Context) (token uint64, err error)
	renew(ctx context.Context, token uint64) error
}

func (c *plainConnection) acquire(context.Context) (token uint64, err error) {
	err = c.call(fmt.Appendf(nil, "lock %s %d\r\n", lockName, lockTTL.Milliseconds()), func(line string) error {
		if _, err := fmt.Sscanf(line, "LOCKED %d", &token); err != nil {
			return errors.New(line)
		}
		return nil
	})
	return token, err
}

func (c *plainConnection) renew(_ context.Context, token uint64) error {
	return c.call(fmt.Appendf(nil, "renew %s %d %d\r\n", lockName, token, lockTTL.Milliseconds()), func(line string) error {
		if !strings.HasPrefix(line, "RENEWED ") {
			return errors.New(line)
		}
		return nil
	})
}

func (c rpcConnection) acquire(ctx context.Context) (uint64, error) {
	var reply api.LockResponse
	request := &api.LockRequest{Names: []string{lockName}, Ttl: durationpb.New(lockTTL)}
	err := c.Invoke(ctx, api.LockServiceLockProcedure, request, &reply)
	return reply.GetFence(), err
}

func (c rpcConnection) renew(ctx context.Context, token uint64) error {
	request := &api.RenewRequest{Name: lockName, Fence: token, Ttl: durationpb.New(lockTTL)}
	return c.Invoke(ctx, api.LockServiceRenewProcedure, request, new(api.RenewResponse))
}

// acquire grants a lease, which is what the holder of a lock renews in etcd.
func (c *etcdConnection) acquire(ctx context.Context) (uint64, error) {
	lease, err := c.db.Grant(ctx, int64(lockTTL.Seconds()))
	if err != nil {
		return 0, err
	}
	return uint64(lease.ID), nil
}

func (c *etcdConnection) renew(ctx context.Context, token uint64) error {
	_, err := c.db.KeepAliveOnce(ctx, clientv3.LeaseID(token))
	return err
}
