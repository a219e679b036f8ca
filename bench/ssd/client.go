//go:build linux

package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/bench/rival"
)

// A client reads and writes a dataset on one connection, in memcached's text protocol.
type client struct {
	net.Conn
	in       *bufio.Reader
	data     *dataset
	buf      []byte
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
	conn, err := s.Dial(10 * time.Minute)
	if err != nil {
		return nil, err
	}
	return &client{Conn: conn, in: bufio.NewReaderSize(conn, 256<<10), data: data}, nil
}

func appendKey(b []byte, key int) []byte {
	return strconv.AppendInt(append(b, " ssd:"...), 1e8+int64(key), 10)
}

// get reads and verifies keys. It returns those that are missing, in the memory of keys.
func (c *client) get(keys []int) (missing []int, err error) {
	c.buf, c.versions = append(c.buf[:0], "get"...), c.versions[:0]
	for _, key := range keys {
		c.buf = appendKey(c.buf, key)
		c.versions = append(c.versions, c.data.keys[key].version.Load())
	}
	if _, err := c.Write(append(c.buf, "\r\n"...)); err != nil {
		return nil, err
	}
	missing = keys[:0]
	line, err := c.in.ReadSlice('\n')
	for i := 0; i < len(keys) && err == nil; i++ {
		c.buf = append(appendKey(append(c.buf[:0], "VALUE"...), keys[i]), " 0 "...)
		c.buf = append(strconv.AppendInt(c.buf, int64(c.data.size), 10), "\r\n"...)
		if !bytes.Equal(line, c.buf) {
			missing = append(missing, keys[i])
		} else if err = c.readValue(keys[i], c.versions[i]); err == nil {
			line, err = c.in.ReadSlice('\n')
		}
	}
	if err == nil && string(line) != "END\r\n" {
		err = fmt.Errorf("unexpected reply to get: %.80q", line)
	}
	c.reads += len(keys)
	c.hits += len(keys) - len(missing)
	return missing, err
}

func (c *client) readValue(key int, oldest uint32) error {
	value, err := c.in.Peek(c.data.size + len("\r\n"))
	if err != nil {
		return err
	}
	defer c.in.Discard(len(value))
	return c.data.verify(value[:c.data.size], key, oldest)
}

// set writes the next version of keys, which are distinct, in one pipeline.
func (c *client) set(keys []int) error {
	if len(keys) == 0 {
		return nil
	}
	slices.Sort(keys) // the lock order
	c.buf = c.buf[:0]
	for _, key := range keys {
		state := &c.data.keys[key]
		state.writing.Lock()
		defer state.writing.Unlock()
		c.buf = fmt.Appendf(appendKey(append(c.buf, "set"...), key), " 0 0 %d\r\n", c.data.size)
		c.buf = append(c.data.appendValue(c.buf, key, state.version.Load()+1), "\r\n"...)
	}
	if _, err := c.Write(c.buf); err != nil {
		return err
	}
	for _, key := range keys {
		switch line, err := c.in.ReadSlice('\n'); {
		case err != nil:
			return err
		case string(line) == "STORED\r\n":
			c.data.keys[key].version.Add(1)
		case bytes.HasPrefix(line, []byte("SERVER_ERROR out of memory")):
			c.rejected++
		default:
			return fmt.Errorf("unexpected reply to set: %.80q", line)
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
	batch := make([]int, 0, min(500, 100_000/c.data.size))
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

// stats returns the server's numeric statistics.
func (c *client) stats() (map[string]float64, error) {
	if _, err := c.Write([]byte("stats\r\n")); err != nil {
		return nil, err
	}
	stats := map[string]float64{}
	for {
		line, err := c.in.ReadString('\n')
		fields := strings.Fields(line)
		if err != nil || len(fields) < 3 {
			return stats, err
		}
		if n, err := strconv.ParseFloat(fields[2], 64); err == nil {
			stats[fields[1]] = n
		}
	}
}
