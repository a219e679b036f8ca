//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/handshake"
	"weensydb/load"
)

// reconnectors is the number of clients that open a connection for each request.
const reconnectors = 8

// reconnect measures one round in which each operation connects, logs in, gets a key and closes.
func (b *benchmark) reconnect(ctx context.Context, s *server) ([]load.Result, error) {
	if _, err := s.reconnectFor(ctx, b.plan.Warm, b.config.Patience); err != nil {
		return nil, err
	}
	began := time.Now()
	before, beforeErr := load.ProcessorTime(s.PID())
	n, err := s.reconnectFor(ctx, b.plan.Length, b.config.Patience)
	after, afterErr := load.ProcessorTime(s.PID())
	seconds := time.Since(began).Seconds()
	result := load.Result{Seconds: seconds, Operations: n, Rate: float64(n) / seconds, ServerCPU: (after - before).Seconds() * 1e6 / float64(n)}
	return []load.Result{result}, errors.Join(err, beforeErr, afterErr)
}

// reconnectFor returns the number of operations in d; each client does at least one.
func (s *server) reconnectFor(ctx context.Context, d, timeout time.Duration) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	var clients sync.WaitGroup
	var n atomic.Int64
	errs := make([]error, reconnectors)
	for i := range errs {
		clients.Go(func() {
			for again := true; again; again = errs[i] == nil && ctx.Err() == nil {
				errs[i] = s.getOnce(timeout)
				n.Add(1)
			}
		})
	}
	clients.Wait()
	return n.Load(), errors.Join(errs...)
}

// getOnce reads the first key of the load over a new connection.
func (s *server) getOnce(timeout time.Duration) error {
	addr := s.Target().Address
	socket, err := net.DialTimeout("tcp4", addr, timeout)
	if err != nil {
		return err
	}
	defer socket.Close()
	socket.SetDeadline(time.Now().Add(timeout))
	socket.(*net.TCPConn).SetLinger(0) // ports in TIME_WAIT would run out
	conn, err := handshake.Options{TLS: s.Security.TLS}.Run(socket, addr)
	if err != nil {
		return err
	}
	if s.Security.User != "" { // memcached's ASCII login, which both servers accept
		token := s.Security.User + " " + s.Security.Password
		if err := exchange(conn, fmt.Sprintf("set auth 0 0 %d\r\n%s\r\n", len(token), token), "STORED", "\r\n"); err != nil {
			return err
		}
	}
	return exchange(conn, "get k000000000000000\r\n", "VALUE", "\r\nEND\r\n")
}

// exchange sends a request and reads a reply that has the given start and end.
func exchange(conn net.Conn, request, start, end string) error {
	if _, err := io.WriteString(conn, request); err != nil {
		return err
	}
	reply := make([]byte, 512)
	n, err := io.ReadAtLeast(conn, reply, len(start))
	if err == nil && !bytes.HasPrefix(reply, []byte(start)) {
		err = fmt.Errorf("the server answered %q", reply[:n])
	}
	for err == nil && !bytes.HasSuffix(reply[:n], []byte(end)) {
		var more int
		more, err = io.ReadAtLeast(conn, reply[n:], 1)
		n += more
	}
	return err
}
