package relay

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"math"
	"net"
	"strings"
	"time"

	"weensydb/internal/base/sys/handover"
	"weensydb/internal/wire"
)

// A request begins a connection between two Fronts: a length of 2 bytes, big-endian, and JSON.
// The answer is the byte accepted, or a close. The client's bytes follow only after it.
type request struct {
	handover.Origin
	Dialect wire.Dialect `json:"dialect"`
	Dismiss bool         `json:"dismiss,omitempty"` // end the sessions of Origin.Relay instead
}

const accepted = 1

const (
	// acceptWait is how long a node that does not serve yet keeps another node's request.
	acceptWait = 250 * time.Millisecond

	// openTimeout covers a dial, a request and its answer.
	openTimeout = 3 * time.Second
)

var errDeclined = errors.New("the node does not serve clients")

// open sends a request to a node, and returns the connection if the node accepts it.
func (f *Front) open(ctx context.Context, node uint64, r *request) (net.Conn, error) {
	b, _ := json.Marshal(r) // it has only numbers and strings
	if len(b) > math.MaxUint16 {
		return nil, errors.New("the name in the client certificate is too long")
	}
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	up, err := f.config.Dial(ctx, node)
	if err != nil {
		return nil, err
	}
	raw := handover.Raw(up)
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	var answer [1]byte
	if _, err = up.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...)); err == nil {
		io.ReadFull(up, answer[:])
	}
	if !stop() || answer[0] != accepted {
		raw.Close()
		return nil, errDeclined
	}
	return up, nil
}

func readRequest(c io.Reader) (r request, ok bool) {
	var length [2]byte
	if _, err := io.ReadFull(c, length[:]); err != nil {
		return r, false
	}
	b := make([]byte, binary.BigEndian.Uint16(length[:]))
	if _, err := io.ReadFull(c, b); err != nil || json.Unmarshal(b, &r) != nil {
		return r, false
	}
	return r, r.Relay != 0 && (r.Dialect == wire.Weensy || r.Dialect == wire.Memcache || r.Dialect == callsDialect)
}

// Accept takes over a connection from another node's Dial. It is never relayed again.
func (f *Front) Accept(c net.Conn) {
	raw := handover.Raw(c)
	c.SetDeadline(time.Now().Add(openTimeout))
	r, ok := readRequest(c)
	r.Accepted = func() {
		c.Write([]byte{accepted}) // the send buffer is empty; after a failure the session ends by itself
		c.SetDeadline(time.Time{})
	}
	switch local := f.view.Load().Local; {
	case ok && r.Dialect == callsDialect:
		if f.takeCalls(c, &r) {
			return
		}
	case ok && !r.Dismiss && f.lacksCertificate(&r.Origin):
		f.refuseRelayed(c, errNoClientCA)
	case ok && !r.Dismiss && r.NeedsLogin && !f.config.Server.Guard.HasUsers():
		f.refuseRelayed(c, errNoUsers)
	case ok && !r.Dismiss && f.adopt(c, &r):
		return
	case ok && r.Dismiss && local != nil:
		local.Dismiss(&r.Origin)
		r.Accepted()
	}
	raw.Close()
}

var (
	errNoClientCA = errors.New("this node requires client certificates, but the relaying node has no --tls-client-ca")
	errNoUsers    = errors.New("the client has no certificate and must log in, but this node has no --auth-file")
)

// refuseRelayed tells a relayed client that it is not authenticated.
func (f *Front) refuseRelayed(c net.Conn, reason error) {
	f.warn("refusing a relayed client", c.RemoteAddr(), reason)
	c.Write(wire.AppendLine([]byte{accepted}, wire.ErrUnauthenticated))
	closeWrite(c)
	io.Copy(io.Discard, c) // a reset could destroy the line
}

// lacksCertificate reports whether this node would have asked the client for a certificate, and
// the relaying node has not.
func (f *Front) lacksCertificate(o *handover.Origin) bool {
	return f.config.Server.Guard.HasClientCA() && !o.Verified && !strings.HasPrefix(o.Local, "unix:")
}

// adopt passes c to the local Server, if there is one within acceptWait.
func (f *Front) adopt(c net.Conn, r *request) bool {
	timeout := time.After(acceptWait)
	for f.ctx.Err() == nil {
		v := f.view.Load()
		if v.Local != nil && v.Local.Adopt(c, r.Dialect, &r.Origin) {
			return true
		}
		if !f.awaitNextView(v, timeout) {
			return false
		}
	}
	return false
}

// awaitNextView keeps a connection that has no place in the Gate until v is replaced. It returns false
// after the timeout, or at once if no file descriptor is free. The other node then tries again.
func (f *Front) awaitNextView(v *view, timeout <-chan time.Time) bool {
	if !f.gate.BorrowDescriptor() {
		return false
	}
	defer f.gate.ReturnDescriptor()
	select {
	case <-v.ctx.Done():
		return true
	case <-timeout:
		return false
	}
}
