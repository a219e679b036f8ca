//go:build linux

package rival

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"weensydb/internal/clients/load"
)

// reconnectors is the number of clients that open a connection for each request.
const reconnectors = 8

// Reconnect returns the turn in which each operation connects, gets a key and closes.
func (s *Server) Reconnect(c load.Config, p load.Plan) Turn {
	return Turn{s, func(ctx context.Context, _ int) ([]load.Result, error) {
		if _, err := s.reconnectFor(ctx, p.Warm, c.Patience); err != nil {
			return nil, err
		}
		began := time.Now()
		before, beforeErr := load.ProcessorTime(s.PID())
		ownBefore, _ := load.ProcessorTime(os.Getpid())
		latencies, err := s.reconnectFor(ctx, p.Length, c.Patience)
		after, afterErr := load.ProcessorTime(s.PID())
		ownAfter, _ := load.ProcessorTime(os.Getpid())
		n, seconds := len(latencies), time.Since(began).Seconds()
		each := func(d time.Duration) float64 { return d.Seconds() * 1e6 / float64(n) }
		result := load.Result{
			Seconds: seconds, Operations: int64(n), Rate: float64(n) / seconds, ServerCPU: each(after - before), OwnCPU: each(ownAfter - ownBefore),
			Latency: load.Latency{P99: latencies[n*99/100].Seconds() * 1e6},
		}
		return []load.Result{result}, errors.Join(err, beforeErr, afterErr)
	}}
}

// reconnectFor returns the sorted latencies of the operations in d; each client does at least one.
func (s *Server) reconnectFor(ctx context.Context, d, timeout time.Duration) ([]time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	var clients sync.WaitGroup
	latencies, errs := make([][]time.Duration, reconnectors), make([]error, reconnectors)
	for i := range errs {
		clients.Go(func() {
			for again := true; again; again = errs[i] == nil && ctx.Err() == nil {
				began := time.Now()
				errs[i] = s.getOnce(timeout)
				latencies[i] = append(latencies[i], time.Since(began))
			}
		})
	}
	clients.Wait()
	return slices.Sorted(slices.Values(slices.Concat(latencies...))), errors.Join(errs...)
}

// getOnce reads the first key of the load over a new connection.
func (s *Server) getOnce(timeout time.Duration) error {
	socket, err := net.DialTimeout("tcp4", s.addr, timeout)
	if err != nil {
		return err
	}
	defer socket.Close()
	socket.SetDeadline(time.Now().Add(timeout))
	socket.(*net.TCPConn).SetLinger(0) // ports in TIME_WAIT would run out
	return exchange(socket, "get k000000000000000\r\n", "VALUE", "\r\nEND\r\n")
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
