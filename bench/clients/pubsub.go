//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/bench/rival"
)

const (
	// subscriberBuffer is how much a subscriber reads at once, in bytes. A larger value bypasses the buffer.
	subscriberBuffer = 16 << 10

	connectionLife = 24 * time.Hour
)

// preparePubSub uses a minimal client, which does less for a message than any library.
func preparePubSub(ctx context.Context, s *site, value []byte) (contender, error) {
	if err := rival.Find(s.programs.Valkey); err != nil {
		return contender{}, err
	}
	server, err := s.start(s.programs.ValkeyServer("Valkey"))
	if err != nil {
		return contender{}, err
	}
	conn, err := server.Dial(connectionLife)
	if err != nil {
		return contender{}, err
	}
	p := &publisher{conn: conn, calls: make(chan chan error, maxWriters)}
	p.request = fmt.Appendf(nil, "*3\r\n%s%s%s", bulk("publish"), bulk(topic), bulk(string(value)))
	go p.run()
	s.onClose(func() { close(p.calls) })
	return broadcast(ctx, server, len(value), p.publish, func(yield func([]byte, error) bool) {
		if err := subscribe(server, yield); err != nil {
			yield(nil, err)
		}
	})
}

// A publisher pipelines the calls of all writers on one connection, which is faster than one for each.
type publisher struct {
	conn    net.Conn
	request []byte
	calls   chan chan error
}

func (p *publisher) publish(context.Context) error {
	done := make(chan error, 1)
	p.calls <- done
	return <-done
}

func (p *publisher) run() {
	defer p.conn.Close()
	reply := fmt.Sprintf(":%d\r\n", watchers)
	for first := range p.calls {
		runtime.Gosched() // lets the other writers join the batch
		batch := []chan error{first}
		for len(p.calls) > 0 {
			batch = append(batch, <-p.calls)
		}
		err := exchange(p.conn, slices.Repeat(net.Buffers{p.request}, len(batch)), strings.Repeat(reply, len(batch)))
		for _, done := range batch {
			done <- err
		}
	}
}

func bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }

// exchange sends requests, and checks their replies.
func exchange(conn net.Conn, requests net.Buffers, want string) error {
	if _, err := requests.WriteTo(conn); err != nil {
		return err
	}
	reply := make([]byte, len(want))
	_, err := io.ReadFull(conn, reply)
	if err == nil && string(reply) != want {
		return fmt.Errorf("unexpected replies %q instead of %q", reply, want)
	}
	return err
}

// subscribe runs a subscription, and returns the error that has ended it.
func subscribe(server *rival.Server, yield func([]byte, error) bool) error {
	conn, err := server.Dial(connectionLife)
	if err != nil {
		return err
	}
	defer conn.Close()
	words := bulk("subscribe") + bulk(topic)
	if err := exchange(conn, net.Buffers{[]byte("*2\r\n" + words)}, "*3\r\n"+words+":1\r\n"); err != nil {
		return err
	}
	in := bufio.NewReaderSize(conn, subscriberBuffer)
	header := "*3\r\n" + bulk("message") + bulk(topic) + "$"
	var value []byte
	for err == nil && yield(value, nil) {
		value, err = readMessage(in, header)
	}
	return err
}

// readMessage returns the value of a message. header is all that precedes its length.
func readMessage(in *bufio.Reader, header string) ([]byte, error) {
	start, err := in.Peek(len(header))
	if err != nil {
		return nil, err
	}
	if string(start) != header {
		return nil, fmt.Errorf("received %q instead of a message", start)
	}
	in.Discard(len(header))
	line, err := in.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	size, err := strconv.ParseUint(string(bytes.TrimSpace(line)), 10, 20)
	if err != nil {
		return nil, err
	}
	value := make([]byte, int(size)+len("\r\n"))
	_, err = io.ReadFull(in, value)
	return value[:size], err
}
