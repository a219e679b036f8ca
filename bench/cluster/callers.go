//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
)

// A system is a cluster of either kind.
type system interface {
	processes() *group
	create(ctx context.Context) error
	leader(ctx context.Context) (*node, error)
	dial(ctx context.Context, addr string) (connection, error)

	// tidy does the maintenance that is due after a round.
	tidy(ctx context.Context, leader *node) error
}

// A connection is a client with one TCP connection. Several callers may use it at once.
type connection interface {
	io.Closer
	set(ctx context.Context, key string, value []byte) error
	get(ctx context.Context, key string) ([]byte, error)

	// update reads two keys in one request, and writes both in a second if neither has changed.
	update(ctx context.Context, keys [2]string, values [2][]byte) error

	// lockCycle acquires and releases a lock, in two requests.
	lockCycle(ctx context.Context, name string) error
}

// A dataSet is a number of keys with values of one size.
type dataSet struct{ keys, size int }

const (
	keySize = 16
	tagSize = 4 // a value begins with the number of its key; the rest is random
)

func key(i int) string {
	var buf [keySize]byte
	digits := strconv.AppendInt(buf[:0], 1e15+int64(i), 10)
	digits[0] = 'k'
	return string(digits)
}

// A caller performs one operation at a time.
type caller struct {
	id      int
	conn    connection
	data    dataSet
	random  *rand.ChaCha8
	buffers [2][]byte
}

func newCaller(id int, conn connection, data dataSet) *caller {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], rand.Uint64())
	return &caller{id, conn, data, rand.NewChaCha8(seed), [2][]byte{make([]byte, data.size), make([]byte, data.size)}}
}

// An operation is what a row counts.
type operation func(c *caller, ctx context.Context) error

// value returns a new incompressible value for key i, in one of the buffers.
func (c *caller) value(buffer, i int) []byte {
	value := c.buffers[buffer]
	binary.BigEndian.PutUint32(value, uint32(i))
	c.random.Read(value[tagSize:])
	return value
}

func (c *caller) anyKey() int { return int(c.random.Uint64() % uint64(c.data.keys)) }

func (c *caller) set(ctx context.Context) error {
	i := c.anyKey()
	return c.conn.set(ctx, key(i), c.value(0, i))
}

func (c *caller) get(ctx context.Context) error {
	i := c.anyKey()
	value, err := c.conn.get(ctx, key(i))
	if err == nil && (len(value) != c.data.size || binary.BigEndian.Uint32(value) != uint32(i)) {
		return errors.New("wrong value")
	}
	return err
}

// mixed returns an operation that is a set with the probability writes, and otherwise a get.
func mixed(writes float64) operation {
	return func(c *caller, ctx context.Context) error {
		if rand.Float64() < writes {
			return c.set(ctx)
		}
		return c.get(ctx)
	}
}

func (c *caller) transact(ctx context.Context) error {
	i, j := 2*c.id, 2*c.id+1
	return c.conn.update(ctx, [2]string{key(i), key(j)}, [2][]byte{c.value(0, i), c.value(1, j)})
}

func (c *caller) lock(ctx context.Context) error {
	return c.conn.lockCycle(ctx, "lock-"+key(c.id))
}

// A pool is a set of callers, spread evenly over their connections.
type pool struct {
	callers []*caller
	conns   []connection
}

func newPool(ctx context.Context, s system, addr string, callers, connections int, data dataSet) (*pool, error) {
	p := &pool{conns: make([]connection, connections)}
	err := concurrently(connections, func(i int) error {
		conn, err := s.dial(ctx, addr)
		if err == nil {
			p.conns[i] = conn
		}
		return err
	})
	if err != nil {
		p.close()
		return nil, err
	}
	for id := range callers {
		p.callers = append(p.callers, newCaller(id, p.conns[id%connections], data))
	}
	return p, nil
}

func (p *pool) close() {
	for _, conn := range p.conns {
		if conn != nil {
			conn.Close()
		}
	}
}

// concurrently calls f for 0 to n-1, at most 256 at a time, and returns the first error.
func concurrently(n int, f func(i int) error) (err error) {
	slots := make(chan struct{}, 256)
	done := make(chan error, n)
	for i := range n {
		slots <- struct{}{}
		go func() {
			done <- f(i)
			<-slots
		}()
	}
	for range n {
		err = cmp.Or(err, <-done)
	}
	return err
}

// fill sets every key once.
func fill(ctx context.Context, s system, data dataSet) error {
	const callers, connections = 256, 2
	leader, err := s.leader(ctx)
	if err != nil {
		return err
	}
	p, err := newPool(ctx, s, leader.client, callers, connections, data)
	if err != nil {
		return err
	}
	defer p.close()
	err = concurrently(callers, func(id int) (err error) {
		c := p.callers[id]
		for i := c.id; i < data.keys && err == nil; i += callers {
			err = c.conn.set(ctx, key(i), c.value(0, i))
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("filling %s: %w", s.processes().name, err)
	}
	return nil
}
