package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
)

func callee(t *testing.T, call func(context.Context, []byte) []byte) *node {
	t.Parallel()
	n := newNode(t, newKey(t), 1)
	patiently(n)
	n.call = call
	return n.start(t, group.Membership{})
}

func TestCall(t *testing.T) {
	n := callee(t, func(_ context.Context, request []byte) []byte { return append(request, '!') })
	for _, cluster := range []uint64{0, testCluster} {
		if answer, err := n.dialer().Call(t.Context(), n.addr(), cluster, []byte("hi")); string(answer) != "hi!" {
			t.Errorf("got %q, %v", answer, err)
		}
	}
	_, err := n.dialer().Call(t.Context(), n.addr(), testCluster+1, nil)
	must(t, checkRefusal(err, WrongCluster, "00c2"))
	for _, size := range []int{maxCall, maxCall + 1} { // the answer is too long, and then the request
		if _, err := n.dialer().Call(t.Context(), n.addr(), 0, make([]byte, size)); err == nil || !strings.Contains(err.Error(), "exceeds the limit") {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
	other := testutil.Serve(t, func(c net.Conn) {
		io.WriteString(c, "ERROR\r\n")
		io.Copy(io.Discard, c)
	})
	if _, err := n.dialer().Call(t.Context(), other, 0, nil); err == nil || !strings.Contains(err.Error(), "cluster port") {
		t.Errorf("a client port: %v", err)
	}
}

func TestCallIsCanceledOnBothSides(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	n := callee(t, func(ctx context.Context, _ []byte) []byte {
		cancel()
		<-ctx.Done()
		close(ended)
		return nil
	})
	if _, err := n.dialer().Call(ctx, n.addr(), 0, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	<-ended
}

func TestCallIsAnsweredDuringClose(t *testing.T) {
	begun := make(chan struct{})
	n := callee(t, func(ctx context.Context, _ []byte) []byte {
		close(begun)
		<-ctx.Done()
		return []byte("stopping")
	})
	go func() {
		<-begun
		n.Close()
	}()
	if answer, err := n.dialer().Call(t.Context(), n.addr(), 0, nil); string(answer) != "stopping" {
		t.Errorf("got %q, %v", answer, err)
	}
}

func TestSessionKeepsItsConnection(t *testing.T) {
	n := callee(t, func(context.Context, []byte) []byte { return nil })
	s := Session{Dialer: n.dialer(), Addr: n.addr()}
	defer s.Close()
	call := func() *conn {
		_, err := s.Call(t.Context(), nil, make([]byte, maxCall))
		must(t, err)
		return s.conn
	}
	first := call()
	if call() != first {
		t.Error("the second call has another connection")
	}
	s.answered = s.answered.Add(-nextCallTimeout / 2)
	if call() == first {
		t.Error("a call uses a connection that the node may be about to close")
	}
	n.Close() // an open session must not delay this
}
