//go:build integration

package memory

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/wire"
)

// A behavior is a way in which a client misbehaves.
type behavior int

const (
	neverReads behavior = iota
	stopsSending
	slow
	closes
	resets
)

// behaviors is the mix of every crowd. Most clients stall, which takes the most memory and the least CPU time.
var behaviors = slices.Concat(
	[]behavior{slow, closes, resets, resets},
	slices.Repeat([]behavior{neverReads, neverReads, neverReads, stopsSending}, 4),
)

// A slow client transfers slowPiece bytes after each slowPause.
const slowPiece, slowPause = 32 << 10, 10 * time.Millisecond

// A crowd is the clients of a load.
type crowd struct {
	ctx       context.Context
	cancel    context.CancelFunc
	running   sync.WaitGroup
	allowance int // bytes
}

// startCrowd returns when all clients have connected. They then send at the same time.
func (b *testbed) startCrowd(l load) *crowd {
	c := new(crowd)
	c.ctx, c.cancel = context.WithCancel(b.t.Context())
	start := make(chan struct{})
	defer close(start)
	for _, pipeline := range l.pipelines() {
		var scripts []script
		for _, r := range pipeline {
			scripts = append(scripts, b.scriptOf(r))
		}
		d := dialer{node: b.entry, request: pipeline[0].request}
		for i := range *clients {
			var parts [][]byte
			for j := range scripts { // each row is the first of some clients
				parts = append(parts, scripts[(i+j)%len(scripts)].of(i+1)...)
			}
			how := behaviors[i%len(behaviors)]
			d.reads = how == slow
			conn, err := d.dial(c.ctx)
			b.entry.must(err)
			c.allowance += d.request.via.allowance()
			c.running.Go(func() {
				<-start
				c.misbehave(conn, how, parts)
			})
		}
	}
	return c
}

func (c *crowd) stop() {
	c.cancel()
	c.running.Wait()
}

// misbehave ignores errors, because the server may disconnect any of these clients.
func (c *crowd) misbehave(conn stream, how behavior, parts [][]byte) {
	defer conn.reset()
	defer context.AfterFunc(c.ctx, conn.reset)()
	if how == stopsSending {
		last := &parts[len(parts)-1]
		*last = (*last)[:len(*last)-1]
	}
	if how == slow {
		c.running.Go(func() {
			for piece := make([]byte, slowPiece); c.pause(); {
				if _, err := io.ReadFull(conn, piece); err != nil {
					return
				}
			}
		})
	}
	for _, part := range joinSmall(parts) {
		for how == slow && len(part) > slowPiece && c.pause() {
			conn.Write(part[:slowPiece])
			part = part[slowPiece:]
		}
		conn.Write(part)
	}
	if how != stopsSending {
		conn.endRequest()
	}
	switch how {
	case closes:
		conn.Close()
	case resets:
	default:
		<-c.ctx.Done()
	}
}

// joinSmall saves system calls.
func joinSmall(parts [][]byte) (joined [][]byte) {
	var small []byte
	for _, part := range parts {
		if len(part) < slowPiece {
			small = append(small, part...)
		} else {
			joined = append(joined, small, part)
			small = nil
		}
	}
	return slices.DeleteFunc(append(joined, small), func(part []byte) bool { return len(part) == 0 })
}

// pause waits for slowPause, and reports whether the load continues.
func (c *crowd) pause() bool {
	select {
	case <-time.After(slowPause):
		return true
	case <-c.ctx.Done():
		return false
	}
}

// A script is the bytes of a row, split at the place where its clients differ.
type script struct {
	parts     [][]byte
	positions []int // if the place is that of clientPosition
}

func (b *testbed) scriptOf(r row) (s script) {
	data, place := b.expand(r.request.data), clientNumber
	if strings.Contains(data, clientPosition) {
		s.positions, place = b.positions, clientPosition
	}
	s.parts = bytes.Split([]byte(data), []byte(place))
	return s
}

// of returns what a client sends. The clients share all but their own numbers.
func (s script) of(client int) (parts [][]byte) {
	own := fmt.Appendf(nil, "%0*d", len(clientNumber), client)
	if s.positions != nil {
		own = fmt.Appendf(nil, "%*d", len(clientPosition), s.positions[client%len(s.positions)])
	}
	for _, part := range s.parts {
		parts = append(parts, own, part)
	}
	return parts[1:]
}

// probe runs a row from one well-behaved client, and checks the reply.
func (b *testbed) probe(r row) error {
	if r.want == waits {
		return nil
	}
	deadline := time.Now().Add(patience)
	for {
		err := b.probeOnce(r)
		if !errors.Is(err, errDeclined) || time.Now().After(deadline) {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// errDeclined is an aftereffect of the previous load. Its data can make the shards move slots. Its clients have given up,
// so the node refuses stock clients until the leader has answered their last requests.
var errDeclined = errors.New("the node has declined the request")

func isDeclined(reply []byte, err error) bool {
	if len(reply) == 0 && err == io.EOF { // the refusal of a get
		return true
	}
	return slices.ContainsFunc([]string{backend.ErrMoved.Error(), wire.ErrShardBusy, wire.ErrOverloaded}, func(text string) bool {
		return bytes.Contains(reply, []byte(text))
	})
}

func (b *testbed) probeOnce(r row) error {
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	d := dialer{node: b.entry, request: r.request, reads: true}
	conn, err := d.dial(ctx)
	if err != nil {
		return err
	}
	defer conn.reset()
	context.AfterFunc(ctx, conn.reset)
	request := bytes.Join(b.scriptOf(r).of(0), nil)
	go func() {
		conn.Write(request) // after an error, the read fails too
		conn.endRequest()
	}()
	var reply []byte
	for piece := make([]byte, 64<<10); err == nil; {
		var n int
		n, err = conn.Read(piece)
		reply = append(reply[max(0, len(reply)-200):], piece[:n]...)
		if bytes.Contains(reply, []byte(r.want)) {
			return nil
		}
		if isDeclined(reply, err) {
			return fmt.Errorf("%s: %w: %q", r.name, errDeclined, reply)
		}
	}
	return fmt.Errorf("the reply to %s ends with %q (%v), want %q", r.name, reply[max(0, len(reply)-200):], err, r.want)
}
