//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// durableSystems returns the single servers of -durable. One minimal client calls them all.
func (b *benchmark) durableSystems() (all []system) {
	if b.withOurs {
		all = append(all, &textNode{singleNode{b.newWeensy(b.programs.Memory)}})
	}
	if b.baseline != "" {
		all = append(all, &textNode{singleNode{b.newBaseline()}})
	}
	if b.withValkey {
		all = append(all, &valkeyNode{b.newGroup("Valkey", "valkey"), b.programs.Valkey})
	}
	return all
}

// A textNode is a single node that is called with memcached's text protocol.
type textNode struct{ singleNode }

func (*textNode) dial(ctx context.Context, addr string) (connection, error) {
	return dialPlain(ctx, addr, &memcacheSyntax)
}

// A valkeyNode is a Valkey server that fsyncs before each reply, and never rewrites its log.
type valkeyNode struct {
	group
	program string
}

func (v *valkeyNode) processes() *group { return &v.group }

func (v *valkeyNode) create(ctx context.Context) error {
	if err := os.Mkdir(v.dir, 0o700); err != nil {
		return err
	}
	n, err := v.add()
	if err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(n.client)
	n.args = []string{v.program, "--bind", host, "--port", port, "--dir", v.dir, "--save", "",
		"--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"}
	if err := v.start(n); err != nil {
		return err
	}
	_, err = v.leader(ctx)
	return err
}

// leader waits until the server answers.
func (v *valkeyNode) leader(ctx context.Context) (*node, error) {
	return v.nodes[0], awaitMiss(ctx, v)
}

func (*valkeyNode) tidy(context.Context, *node) error { return nil }

func (*valkeyNode) dial(ctx context.Context, addr string) (connection, error) {
	return dialPlain(ctx, addr, &respSyntax)
}

// A syntax describes the sets and gets of a line-based protocol.
type syntax struct {
	set, get        string // formats of the key, and for a set of the value's length and the value
	stored, missing string // reply lines
	trailer         string // after a value, whose length ends the line before it
}

var (
	memcacheSyntax = syntax{
		set: "set %s 0 0 %d\r\n%s\r\n", get: "get %s\r\n",
		stored: "STORED", missing: "END", trailer: "\r\nEND\r\n",
	}
	respSyntax = syntax{
		set: "*3\r\n$3\r\nSET\r\n$" + strconv.Itoa(keySize) + "\r\n%s\r\n$%d\r\n%s\r\n", get: "GET %s\r\n",
		stored: "+OK", missing: "$-1", trailer: "\r\n",
	}
)

// A plainConnection pipelines the requests of its callers, who read their replies in the same order.
type plainConnection struct {
	net.Conn
	syntax  *syntax
	replies *bufio.Reader

	mu       sync.Mutex    // orders the requests, and guards lastRead
	lastRead chan struct{} // closed when the reply to the latest request has been read
}

func dialPlain(ctx context.Context, addr string, s *syntax) (connection, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return newPlainConnection(conn, s), nil
}

func newPlainConnection(conn net.Conn, s *syntax) *plainConnection {
	c := &plainConnection{Conn: conn, syntax: s, replies: bufio.NewReader(conn), lastRead: make(chan struct{})}
	close(c.lastRead)
	return c
}

// call sends a request, and passes the first line of its reply to finish, which reads the rest.
func (c *plainConnection) call(request []byte, finish func(line string) error) error {
	read := make(chan struct{})
	defer close(read)
	c.mu.Lock()
	previous := c.lastRead
	c.lastRead = read
	c.SetDeadline(time.Now().Add(replyPatience))
	_, err := c.Write(request)
	c.mu.Unlock()
	<-previous
	if err != nil {
		return err
	}
	line, err := c.replies.ReadString('\n')
	if err != nil {
		return err
	}
	return finish(strings.TrimSpace(line))
}

func (c *plainConnection) set(_ context.Context, key string, value []byte) error {
	return c.call(fmt.Appendf(nil, c.syntax.set, key, len(value), value), func(line string) error {
		if line != c.syntax.stored {
			return errors.New(line)
		}
		return nil
	})
}

func (c *plainConnection) get(_ context.Context, key string) (value []byte, err error) {
	err = c.call(fmt.Appendf(nil, c.syntax.get, key), func(line string) error {
		if line == c.syntax.missing {
			return errMissing
		}
		size, err := strconv.ParseUint(line[strings.LastIndexAny(line, " $")+1:], 10, 31)
		if err != nil {
			return errors.New(line)
		}
		rest := make([]byte, int(size)+len(c.syntax.trailer))
		value = rest[:size]
		_, err = io.ReadFull(c.replies, rest)
		return err
	})
	return value, err
}

func (*plainConnection) update(context.Context, [2]string, [2][]byte) error {
	return errors.ErrUnsupported
}

func (*plainConnection) lockCycle(context.Context, string) error { return errors.ErrUnsupported }
