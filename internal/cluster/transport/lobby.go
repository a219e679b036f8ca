package transport

import (
	"context"
	"net"
	"time"

	"weensydb/internal/cluster/group"
)

// A Listener is a cluster port. Its deadline interrupts Accept.
type Listener interface {
	net.Listener
	SetDeadline(time.Time) error
}

// Lobby serves the cluster port of a node that is not a member yet, and accepts only calls. The
// Identity in o has no cluster and no node. stop leaves l open, for Start.
func Lobby(l Listener, o Options, answer func(ctx context.Context, request []byte) []byte) (stop func()) {
	o.Handler = lobbyHandler{answer: answer}
	t := Start(borrowed{l}, o)
	return func() {
		t.Close()
		l.SetDeadline(time.Time{}) // it fails only if l is closed
	}
}

type borrowed struct{ Listener }

func (b borrowed) Close() error { return b.SetDeadline(time.Unix(1, 0)) }

type lobbyHandler struct {
	Handler // nil: the handshake refuses the connections that would use it
	answer  func(context.Context, []byte) []byte
}

func (lobbyHandler) Membership() group.Membership { return group.Membership{} }

func (h lobbyHandler) Call(ctx context.Context, request []byte) []byte { return h.answer(ctx, request) }
