package proxy

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"time"

	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/base/sys/rawsock"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

const (
	// upstreamBuffer is the size of a connection's buffer for each direction, in bytes.
	upstreamBuffer = 16 << 10

	// An empty socket takes so many bytes. The Unix sockets of macOS are the smallest.
	tcpCapacity, unixCapacity = 32 << 10, 8 << 10
)

// An upstream is a logged-in connection to a node. It serves one session at a time.
type upstream struct {
	target  *target
	dialect wire.Dialect
	login   *credentials // nil: that of the proxy
	link    handshake.Link
	socket  net.Conn
	conn    net.Conn // socket, or TLS over it
	in      *bufio.Reader
	out     *bufio.Writer

	deadline    time.Time // of conn
	writing     bool      // replies to writes are outstanding
	quietWrites bool      // some of them are quiet
	deserted    bool      // Read has noticed that the node is dead

	identity uint64    // of the node's offer of stamps, or 0
	asked    time.Time // when askStamps got its last answer

	lease      time.Duration // 0 while stamps replace it
	renewed    time.Time     // when the last renewal was sent
	leaseEnd   time.Time     // by then it has certainly ended on the node
	suspicions uint64        // of the target, at that renewal or offer

	roundTrip time.Duration // of its first renewal
	used      bool          // it has had a loan
	returned  bool          // it has not been used since idleSince
	probation bool          // the deadline is a short one, for the first byte after a rest

	// These belong to the pool.
	counted   bool
	idleSince time.Time
}

// dial connects to the chosen node. Closing the connection is up to the caller, even if that node is given up.
// A text connection can have a login in place of the proxy's.
func (t *target) dial(ctx context.Context, d wire.Dialect, login *credentials) (*upstream, error) {
	ctx, cancel := context.WithTimeout(ctx, t.Timeout)
	defer cancel()
	u := &upstream{target: t, dialect: d, login: login}
	link, err := t.tracker.Connect(ctx, u.start)
	if err != nil {
		return nil, handshake.Classify(err)
	}
	t.counters.Dials.Add(1)
	link.Release()
	link.Release = context.AfterFunc(link.Dead, func() { u.socket.SetReadDeadline(longAgo) })
	u.link = link
	return u, nil
}

// longAgo is a deadline that interrupts a transfer.
var longAgo = time.Unix(1, 0)

// keepAlive reveals within a request's timeout that a machine has restarted, and will never reply. It tolerates a
// silence for as long as Go's defaults do.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: 2 * time.Second, Count: 75}

type tcpSocket interface {
	SetKeepAliveConfig(net.KeepAliveConfig) error
}

// start performs the handshake and the login, and asks for the identity.
func (u *upstream) start(socket net.Conn, addr string) (*handshake.Identity, error) {
	if err := u.logIn(socket, addr); err != nil {
		return nil, err
	}
	request := wire.Memcache.AppendIdentity(nil)
	if u.dialect == wire.Binary {
		request = newPacket(opIdentity, nil, "", "")
	}
	f, err := u.ask(request)
	if err != nil || u.dialect == wire.Binary && f.refusal == wire.ErrUnknown { // memcached, or a server before 0.8.0
		return new(handshake.Identity), err
	}
	id, err := handshake.ParseIdentity(cmp.Or(f.refusal, string(bytes.TrimSpace(f.head))))
	return &id, err
}

func (u *upstream) logIn(socket net.Conn, addr string) (err error) {
	options := u.target.Options
	if u.dialect == wire.Binary { // the first byte selects the protocol, so it cannot log in with text
		options.User, options.Password = "", ""
	} else if u.login != nil {
		options.User, options.Password = u.login.user, u.login.password
	}
	u.socket, u.deadline = socket, time.Time{}
	if tcp, ok := socket.(tcpSocket); ok {
		tcp.SetKeepAliveConfig(keepAlive) // a failure leaves the defaults
	}
	u.conn, err = options.Run(rawsock.Wrap(socket), addr)
	if err != nil {
		return err
	}
	u.in, u.out = bufio.NewReaderSize(u, upstreamBuffer), bufio.NewWriterSize(u.conn, upstreamBuffer)
	if login := u.target.Options; u.dialect == wire.Binary && login.User != "" {
		return u.logInBinary(login.User, login.Password)
	}
	return nil
}

func (u *upstream) logInBinary(user, password string) error {
	f, err := u.ask(newPacket(opSASLAuth, nil, "PLAIN", "\x00"+user+"\x00"+password))
	switch {
	case err != nil || f.success:
		return err
	case f.refusal == wire.ErrUnauthenticated:
		return handshake.ErrRejected
	case f.refusal == wire.ErrUnknown:
		return handshake.ErrNoUsers
	}
	return handshake.ReplyError(f.refusal)
}

// ask sends a request of the proxy's own. In the binary protocol, the head of the result is the reply's body.
func (u *upstream) ask(request []byte) (frame, error) {
	u.extendDeadline()
	u.conn.Write(request) // after a failure, a last line may still be readable
	f, err := readFrame(u.in)
	if err == nil && u.dialect == wire.Binary {
		f.head, err = u.in.Peek(f.body)
	}
	if err == nil {
		_, err = u.in.Discard(f.body)
	}
	return f, handshake.Classify(err)
}

// extendDeadline gives the node nearly the timeout from now. Most calls leave the timer alone.
//
// A connection that has rested may have been cut silently, so its first byte is due within a tenth of the timeout, which
// leaves time for another attempt. Only a read is then in flight, or the request that precedes a write after renewAfter.
func (u *upstream) extendDeadline() {
	timeout, returned := u.target.Timeout, u.returned
	u.returned = false
	if u.deserted || u.probation || time.Until(u.deadline) >= timeout-min(timeout/10, renewAfter) {
		return
	}
	if returned && !u.writing && time.Since(u.idleSince) >= renewAfter {
		u.probation = true
		timeout = min(timeout, timeout/10+2*u.roundTrip)
	}
	u.deadline = time.Now().Add(timeout)
	u.conn.SetDeadline(u.deadline)
}

// rest marks the end of a loan.
func (u *upstream) rest() {
	if !u.returned {
		u.idleSince, u.returned = time.Now(), true
	}
}

// endProbation follows the first read. If that has failed, the other idle connections have probably been cut too.
func (u *upstream) endProbation(err error) {
	u.probation = false
	if errors.Is(err, os.ErrDeadlineExceeded) {
		u.target.text.trim(0, 0)
		u.target.binary.trim(0, 0)
	}
}

// Read fails at once if the tracker has given up the node. Only writes under a lease keep waiting, since they have to
// await its end anyway.
func (u *upstream) Read(b []byte) (int, error) {
	u.extendDeadline()
	for {
		if u.dead() && !u.deserted {
			u.deserted = true
			u.conn.SetReadDeadline(longAgo)
			if u.writing && u.lease != 0 {
				u.conn.SetReadDeadline(u.leaseEnd)
			}
		}
		n, err := u.conn.Read(b)
		interrupted := errors.Is(err, os.ErrDeadlineExceeded) && u.dead() && !u.deserted
		if u.probation {
			u.endProbation(err)
		}
		if !interrupted {
			return n, err
		}
	}
}

// capacity returns how many bytes can be written before the node reads any.
func (u *upstream) capacity() int {
	if _, isUnix := u.socket.(*net.UnixConn); isUnix {
		return unixCapacity
	}
	return tcpCapacity
}

func (u *upstream) dead() bool { return u.link.Node != nil && u.link.Dead.Err() != nil }

// outdated reports whether new requests belong on another connection.
func (u *upstream) outdated() bool { return u.link.Replaced.Err() != nil || u.target.life.Err() != nil }

// closeWrite tells the node that no further request follows. It may be called concurrently with the other methods.
func (u *upstream) closeWrite() { netconn.CloseWrite(u.conn) }

// close discards unsent requests, which the kernel would otherwise deliver when a partition ends.
func (u *upstream) close() {
	u.link.Release()
	if tcp, ok := u.socket.(*net.TCPConn); ok && u.writing {
		tcp.SetLinger(0)
	}
	u.socket.Close()
}
