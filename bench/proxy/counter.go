//go:build linux

package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"weensydb/bench/rival"
)

const (
	counterKey = "hot"
	increment  = "incr " + counterKey + " 1 noreply\r\n"

	// lossTimeout is after how long without progress the missing increments count as lost.
	lossTimeout = 15 * time.Second
)

// A counter sends quiet increments to an address, and asks the server itself how many it has applied. The server
// reports only durable ones. One goroutine uses it, but any may read applied.
type counter struct {
	addr    string
	lasting []net.Conn // if there is none, each increment has a connection of its own
	server  *rival.Client[string]
	sent    int64
	applied atomic.Int64
}

func openCounter(server, addr string, connections int) (*counter, error) {
	conn, err := net.Dial("tcp", server)
	if err != nil {
		return nil, err
	}
	appendKey := func(b []byte, key string) []byte { return append(b, key...) }
	c := &counter{addr: addr, server: rival.NewClient(conn, appendKey)}
	err = exchange(conn, []byte("set "+counterKey+" 0 0 1\r\n0\r\n"), "STORED\r\n")
	conn.SetDeadline(time.Now().Add(5 * time.Minute))
	for err == nil && len(c.lasting) < connections {
		if conn, err = net.Dial("tcp", addr); err == nil {
			c.lasting = append(c.lasting, conn)
		}
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *counter) close() {
	c.server.Close()
	for _, conn := range c.lasting {
		conn.Close()
	}
}

func (c *counter) send(increments int) error {
	for range increments {
		if err := c.sendOne(); err != nil {
			return err
		}
		c.sent++
	}
	return nil
}

func (c *counter) sendOne() error {
	if len(c.lasting) > 0 {
		_, err := io.WriteString(c.lasting[c.sent%int64(len(c.lasting))], increment)
		return err
	}
	conn, err := net.Dial("tcp", c.addr)
	if err != nil {
		return err
	}
	_, err = io.WriteString(conn, increment)
	return errors.Join(err, conn.Close()) // a reset could discard the request
}

// fillWindow sends until the window is full, and waits until a part of it is free again.
func (c *counter) fillWindow() error {
	if err := c.send(window - int(c.sent-c.applied.Load())); err != nil {
		return err
	}
	return c.await(c.sent - window*3/4)
}

func (c *counter) awaitApplied() error { return c.await(c.sent) }

// await reads the counter at least once, and until it has reached a value.
func (c *counter) await(value int64) error {
	for progress := time.Now(); time.Since(progress) < lossTimeout; time.Sleep(time.Millisecond) {
		_, err := c.server.Get([]string{counterKey}, nil, func(_ int, digits []byte) error {
			applied, err := strconv.ParseInt(string(digits), 10, 64)
			if c.applied.Swap(applied) != applied {
				progress = time.Now()
			}
			return err
		})
		if err != nil || c.applied.Load() >= value {
			return err
		}
	}
	return fmt.Errorf("the server has applied only %d of %d increments", c.applied.Load(), c.sent)
}
