//go:build linux

package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
)

// The versions of a value.
const (
	original    = 0
	overwritten = 1 // in the log of the archive
)

// valueOf returns a version of the incompressible value of key i.
func (d dataSet) valueOf(i int, version uint64) []byte {
	random := rand.NewPCG(uint64(i), version)
	value := binary.BigEndian.AppendUint32(make([]byte, 0, d.size+8), uint32(i))
	for len(value) < d.size {
		value = binary.BigEndian.AppendUint64(value, random.Uint64())
	}
	return value[:d.size]
}

// store sets every key, in one pipeline.
func (d dataSet) store(ctx context.Context, n *node, s *syntax, version uint64) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", n.client)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, spanPatience)
	defer cancel()
	context.AfterFunc(ctx, func() { conn.Close() })
	go func() {
		requests := bufio.NewWriterSize(conn, 256<<10)
		for i := range d.keys {
			fmt.Fprintf(requests, s.set, key(i), d.size, d.valueOf(i, version))
		}
		requests.Flush() // after an error, replies are missing
	}()
	replies := bufio.NewScanner(conn)
	for i := range d.keys {
		if !replies.Scan() {
			return fmt.Errorf("set %s: %w", key(i), cmp.Or(ctx.Err(), replies.Err(), io.ErrUnexpectedEOF))
		}
		if replies.Text() != s.stored {
			return fmt.Errorf("set %s: %s", key(i), replies.Text())
		}
	}
	return nil
}

// checkValues compares a sample of the upper half of the keys, which no client overwrites.
func (d dataSet) checkValues(ctx context.Context, dial func() (connection, error), version uint64) error {
	const samples = 1000
	conn, err := dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	return concurrently(samples, func(sample int) error {
		i := d.keys - 1 - sample*(d.keys/2)/samples
		value, err := conn.get(ctx, key(i))
		if err != nil {
			return fmt.Errorf("get %s: %w", key(i), err)
		}
		if !bytes.Equal(value, d.valueOf(i, version)) {
			return fmt.Errorf("get %s: wrong value", key(i))
		}
		return nil
	})
}

// An itemCounter returns the number of items of a node, or an error if the node is not yet a full replica.
type itemCounter func(*node) (int, error)

// expect fails unless each node has so many items.
func (items itemCounter) expect(want int, nodes ...*node) error {
	for _, n := range nodes {
		got, err := items(n)
		if err != nil {
			return err
		}
		if got != want {
			return fmt.Errorf("%s has %d items instead of %d", n.name, got, want)
		}
	}
	return nil
}

// expectHalves returns the items of the second of two shards. It fails unless these are about half of
// the total, and the first shard has only the rest.
func (items itemCounter) expectHalves(total int, nodes []*node) (moved int, err error) {
	if moved, err = items(nodes[voters]); err != nil {
		return 0, err
	}
	if moved < total/3 || moved > total*2/3 {
		return 0, fmt.Errorf("%d of %d items have moved", moved, total)
	}
	if err := items.expect(total-moved, nodes[:voters]...); err != nil {
		return 0, err
	}
	return moved, items.expect(moved, nodes[voters+1:]...)
}
