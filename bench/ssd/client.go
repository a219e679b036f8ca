//go:build linux

package main

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"weensydb/bench/rival"
)

// A client reads and writes a dataset on one connection.
type client struct {
	*rival.Client[int]
	data     *dataset
	value    []byte
	versions []uint32

	counts
}

// counts are numbers of keys. The set that follows a miss is part of that read.
type counts struct {
	reads, hits, overwrites, rejected int
	elapsed                           time.Duration
}

func (c counts) hitPercent() float64 { return 100 * float64(c.hits) / float64(max(c.reads, 1)) }
func (c counts) operations() int     { return c.reads + c.overwrites }

func dial(s *rival.Server, data *dataset) (*client, error) {
	conn, err := rival.Connect(s, 10*time.Minute, appendKey)
	if err != nil {
		return nil, err
	}
	return &client{Client: conn, data: data}, nil
}

func appendKey(b []byte, key int) []byte {
	return strconv.AppendInt(append(b, "ssd:"...), 1e8+int64(key), 10)
}

// get reads and verifies keys. It returns those that are missing, in the memory of keys.
func (c *client) get(keys []int) (missing []int, err error) {
	c.versions = c.versions[:0]
	for _, key := range keys {
		c.versions = append(c.versions, c.data.keys[key].version.Load())
	}
	c.reads += len(keys)
	return c.Get(keys, keys[:0], func(i int, value []byte) error {
		c.hits++
		return c.data.verify(value, keys[i], c.versions[i])
	})
}

// set writes the next version of keys, which are distinct, in one pipeline.
func (c *client) set(keys []int) error {
	slices.Sort(keys) // the lock order
	for _, key := range keys {
		c.data.keys[key].writing.Lock()
		defer c.data.keys[key].writing.Unlock()
	}
	rejected, err := c.Set(keys, func(key int) []byte {
		c.value = c.data.appendValue(c.value[:0], key, c.data.keys[key].version.Load()+1)
		return c.value
	})
	if err != nil {
		return err
	}
	c.rejected += len(rejected)
	for _, key := range keys {
		if !slices.Contains(rejected, key) {
			c.data.keys[key].version.Add(1)
		}
	}
	return nil
}

// cacheAside reads keys and stores those that are missing.
func (c *client) cacheAside(keys []int) error {
	missing, err := c.get(keys)
	if err != nil {
		return err
	}
	return c.set(missing)
}

// scan calls f for every key of the dataset, in batches.
func (c *client) scan(ctx context.Context, f func(keys []int) error) error {
	batch := make([]int, 0, min(500, max(1, 100_000/c.data.size)))
	for key := range c.data.keys {
		if batch = append(batch, key); len(batch) == cap(batch) || key == len(c.data.keys)-1 {
			if err := cmp.Or(f(batch), ctx.Err()); err != nil {
				return err
			}
			batch = batch[:0]
		}
	}
	return nil
}
