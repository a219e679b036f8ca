//go:build linux

package main

import (
	"context"
	"encoding/binary"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"

	"weensydb/client"
)

// pageItems is the number of items that the rows "lists" read.
const pageItems = 20

// A lister is a connection that reads ranges.
type lister interface {
	// list returns the values of the keys after key(i), up to pageItems.
	list(ctx context.Context, i int) ([][]byte, error)
}

func (c *caller) list(ctx context.Context) error {
	i := c.anyKey() % max(1, c.data.keys-pageItems)
	values, err := c.conn.(lister).list(ctx, i)
	wrong := len(values) != min(pageItems, c.data.keys-1)
	for j, value := range values {
		wrong = wrong || len(value) != c.data.size || binary.BigEndian.Uint32(value) != uint32(i+1+j)
	}
	if err == nil && wrong {
		return errors.New("wrong page")
	}
	return err
}

func (c weensyConnection) list(ctx context.Context, i int) ([][]byte, error) {
	values := make([][]byte, 0, pageItems)
	for item, err := range c.List(ctx, client.Range{Prefix: "k", After: key(i), Limit: pageItems}) {
		if err != nil {
			return nil, err
		}
		values = append(values, item.Value)
	}
	return values, nil
}

// list gives etcd the exact end instead of a limit, with which it would count all keys that follow.
func (c *etcdConnection) list(ctx context.Context, i int) ([][]byte, error) {
	reply, err := c.db.Get(ctx, key(i+1), clientv3.WithRange(key(i+1+pageItems)))
	if err != nil {
		return nil, err
	}
	values := make([][]byte, 0, pageItems)
	for _, kv := range reply.Kvs {
		values = append(values, kv.Value)
	}
	return values, nil
}
