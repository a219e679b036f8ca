//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"weensydb/internal/clients/load"
)

// A workload is a row of the report.
type workload struct {
	name       string
	throughput bool // is reported instead of CPU time
	start      func(context.Context, *relay) (*clients, error)
}

// clients are a load that is on.
type clients struct {
	operations func() int64 // so far
	stop       func() error
}

var workloads = []workload{
	{"µs of CPU for a get on a new connection", false, reconnect},
	{"µs of CPU for a get, 1 client", false, closedLoop{load.Classic, 1, 1, 1}.start},
	{"µs of CPU for a get, 50 clients", false, closedLoop{load.Classic, 50, 1, 1}.start},
	{"µs of CPU for a set, 1 client", false, closedLoop{load.Classic, 1, 1, 0}.start},
	{"µs of CPU for a set, 50 clients", false, closedLoop{load.Classic, 50, 1, 0}.start},
	{"gets per second, 8 pipelines of 100", true, closedLoop{load.Classic, 8, 100, 1}.start},
	{"the same in the binary protocol", true, closedLoop{load.Binary, 8, 100, 1}.start},
	{"sets per second, 8 pipelines of 100", true, closedLoop{load.Classic, 8, 100, 0}.start},
	{"sets per second, 1 pipeline of 2,000 with noreply", true, setQuietly},
}

func baseConfig() load.Config {
	c := load.DefaultConfig()
	c.Keys = 10_000
	return c
}

// A closedLoop is a load on kept connections.
type closedLoop struct {
	protocol              load.Protocol
	connections, pipeline int
	reads                 float64
}

func (l closedLoop) start(ctx context.Context, r *relay) (*clients, error) {
	c := baseConfig()
	c.Connections, c.Pipeline, c.Reads = l.connections, l.pipeline, l.reads
	run, err := load.Start(ctx, r.target(l.protocol), c)
	if err != nil {
		return nil, err
	}
	return &clients{run.Operations, func() error {
		result, err := run.Stop()
		if err == nil && result.Failed > 0 {
			err = errors.New(result.Explain())
		}
		return err
	}}, nil
}

// repeat calls step, which stands for so many operations, until it fails or is stopped.
func repeat(operations int64, step func() error) *clients {
	var done atomic.Int64
	var stopped atomic.Bool
	result := make(chan error, 1)
	go func() {
		err := step()
		for ; err == nil && !stopped.Load(); err = step() {
			done.Add(operations)
		}
		result <- err
	}()
	return &clients{done.Load, func() error {
		stopped.Store(true)
		return <-result
	}}
}

func reconnect(_ context.Context, r *relay) (*clients, error) {
	return repeat(1, func() error { return ping(r.addr) }), nil
}

// ping gets a missing key over a new connection.
func ping(addr string) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	conn.(*net.TCPConn).SetLinger(0) // ports in TIME_WAIT would run out
	return exchange(conn, []byte("get missing\r\n"), "END\r\n")
}

func setQuietly(_ context.Context, r *relay) (*clients, error) {
	const pipeline = 2000
	var requests []byte
	for i := range pipeline {
		requests = fmt.Appendf(requests, "set quiet%d 0 0 100 noreply\r\n%0100d\r\n", i, i)
	}
	requests = append(requests, "mn\r\n"...)
	conn, err := net.Dial("tcp", r.addr)
	if err != nil {
		return nil, err
	}
	c := repeat(pipeline, func() error { return exchange(conn, requests, "MN\r\n") })
	return &clients{c.operations, func() error { return errors.Join(c.stop(), conn.Close()) }}, nil
}

func exchange(conn net.Conn, request []byte, want string) error {
	conn.SetDeadline(time.Now().Add(time.Minute))
	conn.Write(request) // after a failure, the read fails too
	reply := make([]byte, len(want))
	_, err := io.ReadFull(conn, reply)
	if err == nil && string(reply) != want {
		err = fmt.Errorf("the reply begins with %q", reply)
	}
	return err
}
