//go:build linux

package main

import (
	"context"
	"fmt"

	"github.com/bradfitz/gomemcache/memcache"

	"weensydb/client"
)

var callLoads = []workload{
	callLoad("gets of 100 bytes, one caller", 1, calls{size: 100, keys: 1}),
	callLoad("gets of 100 bytes, 64 callers", 64, calls{size: 100, keys: 1}),
	callLoad("gets of 100 KB, one caller", 1, calls{size: 100_000, keys: 1}),
	callLoad("gets of 100 KB, 64 callers", 64, calls{size: 100_000, keys: 1}),
	callLoad("gets of 100 KB, one caller of a fleet", 1, calls{size: 100_000, keys: 1, fleet: true}),
	callLoad("gets of 1 MB, one caller", 1, calls{size: 1_000_000, keys: 1}),
	callLoad("multi-gets of 100 times 10 KB, one caller", 1, calls{size: 10_000, keys: 100}),
	callLoad("multi-gets of 10 times 100 KB, one caller", 1, calls{size: 100_000, keys: 10}),
	callLoad("sets of 100 KB, one caller", 1, calls{size: 100_000, keys: 1, sets: true}),
	callLoad("sets of 1 MB, one caller", 1, calls{size: 1_000_000, keys: 1, sets: true}),
}

// calls describes the operation that the Go client and gomemcache repeat.
type calls struct {
	size  int // of a value, in bytes
	keys  int // in one call
	sets  bool
	fleet bool
}

func callLoad(name string, callers int, c calls) workload {
	return workload{name: name, peer: "gomemcache", callers: callers, prepare: c.prepare}
}

func (c calls) open(config client.Config) (client.Cache, error) {
	if c.fleet {
		return client.OpenFleet(config)
	}
	return client.Open(config)
}

func (c calls) prepare(ctx context.Context, s *site) ([]contender, error) {
	server, err := s.startWeensy("--cache")
	if err != nil {
		return nil, err
	}
	ours, err := c.open(configFor(server))
	if err != nil {
		return nil, err
	}
	s.onClose(func() { ours.Close() })
	theirs := memcache.New(server.Target().Address)
	theirs.Timeout, theirs.MaxIdleConns = timeout, 1000 // it never has to reconnect
	s.onClose(func() { theirs.Close() })

	keys, value := make([]string, c.keys), make([]byte, c.size)
	for i := range keys {
		keys[i] = fmt.Sprint("key:", i)
		if err := ours.Set(ctx, keys[i], value); err != nil {
			return nil, err
		}
	}
	return []contender{
		{server: server, operate: func(ctx context.Context) error { return c.callOurs(ctx, ours, keys, value) }},
		{server: server, operate: func(context.Context) error { return c.callTheirs(theirs, keys, value) }},
	}, nil
}

func (c calls) callOurs(ctx context.Context, cl client.Cache, keys []string, value []byte) error {
	switch {
	case c.sets:
		return cl.Set(ctx, keys[0], value)
	case len(keys) > 1:
		items, err := cl.GetMulti(ctx, keys...)
		return checkAll(len(items), len(keys), err)
	}
	_, err := cl.Get(ctx, keys[0])
	return err
}

func (c calls) callTheirs(cl *memcache.Client, keys []string, value []byte) error {
	switch {
	case c.sets:
		return cl.Set(&memcache.Item{Key: keys[0], Value: value})
	case len(keys) > 1:
		items, err := cl.GetMulti(keys)
		return checkAll(len(items), len(keys), err)
	}
	_, err := cl.Get(keys[0])
	return err
}

func checkAll(found, keys int, err error) error {
	if err == nil && found != keys {
		return fmt.Errorf("found %d of %d keys", found, keys)
	}
	return err
}
