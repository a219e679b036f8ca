package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"weensydb/machine"
)

// A link sends to one peer: it opens a connection when something waits, and a new one when
// the peer falls silent. On a new one it sends again what was not acknowledged.
type link struct {
	*outbox
	node *Node
	to   machine.NodeID
	at   address
	soon chan struct{} // holds one token: the peer was heard, so that it is worth a try

	pause time.Duration // before another connection at most; hear's while talk runs, else run's
}

const (
	firstPause = 20 * time.Millisecond // the pause is random, and its bound doubles
	maxPause   = time.Second

	maxAnswer = leastFrame + 3*maxWord // bytes
)

var (
	errSilent = errors.New("no answer")
	errHungUp = errors.New("the peer closed the connection; see its log for the reason")
)

func (l *link) run(ctx context.Context) {
	l.pause = firstPause
	for l.await(ctx) {
		l.failed(l.talk(ctx))
		select {
		case <-time.After(rand.N(l.pause) + 1):
		case <-l.soon:
		case <-ctx.Done():
		}
		l.pause = min(2*l.pause, maxPause)
	}
}

// await returns true when something waits, and false when ctx ends.
func (l *link) await(ctx context.Context) bool {
	for ctx.Err() == nil {
		if _, owes := l.debt(); owes {
			return true
		}
		select {
		case <-l.wake:
		case <-ctx.Done():
		}
	}
	return false
}

// talk opens a connection, and returns why it has ended.
func (l *link) talk(ctx context.Context) error {
	conn, err := l.at.dial(ctx)
	if err != nil {
		return err
	}
	talking, end := context.WithCancelCause(ctx)
	context.AfterFunc(talking, func() { conn.Close() })
	patience := l.at.patience() + l.pause // the path may be longer than we think
	var hearing sync.WaitGroup
	hearing.Go(func() { end(l.hear(conn)) })
	end(l.send(talking, conn, patience))
	hearing.Wait()
	return context.Cause(talking)
}

// send sends what waits, until the peer owes an answer for too long.
func (l *link) send(ctx context.Context, conn net.Conn, patience time.Duration) error {
	began := time.Now()
	if err := l.write(conn, &frame{kind: hello, to: party{l.to, l.again()}}); err != nil {
		return err
	}
	for ctx.Err() == nil {
		for m, number, life, ok := l.next(); ok; m, number, life, ok = l.next() {
			if err := l.write(conn, &frame{kind: message, to: party{l.to, life}, number: number, msg: m}); err != nil {
				return err
			}
		}
		var late <-chan time.Time
		if debt, owes := l.debt(); owes {
			left := patience - min(time.Since(debt.Since), time.Since(began))
			if left <= 0 {
				return errSilent
			}
			late = time.After(left)
		}
		select {
		case <-l.wake:
		case <-late:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (l *link) write(conn net.Conn, f *frame) error {
	conn.SetWriteDeadline(time.Now().Add(l.at.patience()))
	_, err := conn.Write(l.node.seal(f))
	return err
}

// hear takes the peer's acknowledgements.
func (l *link) hear(conn net.Conn) error {
	buffer := make([]byte, maxAnswer)
	for {
		b, err := l.at.read(conn, buffer)
		if errors.Is(err, io.EOF) {
			return errHungUp
		}
		if err != nil {
			return err
		}
		f, err := l.node.open(b)
		switch {
		case err != nil:
			return err
		case f.kind != acknowledge:
			return errFrame
		case f.from.id != l.to:
			return fmt.Errorf("%w: node %s is at the address of node %s", errNodes, f.from.id, l.to)
		case f.to.life == l.node.life: // else it is late: it was for an earlier life at this address
			l.acknowledged(f.from.life, f.number)
			l.pause = firstPause
		}
	}
}
