//go:build linux

package rival

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

// A Client speaks memcached's text protocol on one connection, with keys of type K and values
// below 1 MiB. It does not use WeensyDB's parser, so that it treats all servers alike.
type Client[K any] struct {
	conn      net.Conn
	in        *bufio.Reader
	appendKey func([]byte, K) []byte
	buf       []byte
}

// Connect returns a client of s that fails after the timeout. appendKey formats a key.
func Connect[K any](s *Server, timeout time.Duration, appendKey func([]byte, K) []byte) (*Client[K], error) {
	conn, err := s.Dial(timeout)
	if err != nil {
		return nil, err
	}
	return NewClient(conn, appendKey), nil
}

// NewClient returns a client on an open connection.
func NewClient[K any](conn net.Conn, appendKey func([]byte, K) []byte) *Client[K] {
	return &Client[K]{conn: conn, in: bufio.NewReaderSize(conn, 1<<20), appendKey: appendKey}
}

// Close closes the connection.
func (c *Client[K]) Close() error { return c.conn.Close() }

// Get reads keys in one request, and appends the misses to missing, which may be keys[:0]. Unless
// check is nil, it is called with the value of each keys[i] that is found, and must not keep it.
func (c *Client[K]) Get(keys, missing []K, check func(i int, value []byte) error) ([]K, error) {
	c.buf = append(c.buf[:0], "get"...)
	for _, key := range keys {
		c.buf = c.appendKey(append(c.buf, ' '), key)
	}
	c.buf = append(c.buf, "\r\n"...)
	if _, err := c.conn.Write(c.buf); err != nil {
		return nil, err
	}
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	for i, key := range keys { // values arrive in the order of the keys
		c.buf = c.appendKey(append(c.buf[:0], "VALUE "...), key)
		c.buf = append(c.buf, " 0 "...)
		length, found := bytes.CutPrefix(line, c.buf)
		if !found {
			missing = append(missing, key)
			continue
		}
		value, err := c.readValue(length)
		if err == nil && check != nil {
			err = check(i, value)
		}
		if err != nil {
			return nil, err
		}
		line, err = c.in.ReadSlice('\n')
		if err != nil {
			return nil, err
		}
	}
	if string(line) != "END\r\n" {
		return nil, fmt.Errorf("unexpected reply to get: %.80q", line)
	}
	return missing, nil
}

// readValue reads a value, given the last field of its VALUE line. It is valid until the next read.
func (c *Client[K]) readValue(length []byte) ([]byte, error) {
	size, err := strconv.ParseUint(string(bytes.TrimSpace(length)), 10, 20)
	if err != nil {
		return nil, fmt.Errorf("unexpected length of a value: %w", err)
	}
	data, err := c.in.Peek(int(size) + len("\r\n"))
	if err != nil {
		return nil, err
	}
	c.in.Discard(len(data))
	return data[:size], nil
}

// Set stores a value for each key, in one pipeline. It returns the keys that the server has
// rejected for lack of memory.
func (c *Client[K]) Set(keys []K, valueOf func(K) []byte) (rejected []K, err error) {
	if len(keys) == 0 {
		return nil, nil
	}
	c.buf = c.buf[:0]
	for _, key := range keys {
		value := valueOf(key)
		c.buf = c.appendKey(append(c.buf, "set "...), key)
		c.buf = fmt.Appendf(c.buf, " 0 0 %d\r\n", len(value))
		c.buf = append(append(c.buf, value...), "\r\n"...)
	}
	if _, err := c.conn.Write(c.buf); err != nil {
		return nil, err
	}
	for _, key := range keys {
		line, err := c.in.ReadSlice('\n')
		switch {
		case err != nil:
			return nil, err
		case bytes.HasPrefix(line, []byte("SERVER_ERROR out of memory")):
			rejected = append(rejected, key)
		case string(line) != "STORED\r\n":
			return nil, fmt.Errorf("unexpected reply to set: %.80q", line)
		}
	}
	return rejected, nil
}

// Stats returns the server's numeric statistics.
func (c *Client[K]) Stats() (map[string]float64, error) {
	if _, err := c.conn.Write([]byte("stats\r\n")); err != nil {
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
