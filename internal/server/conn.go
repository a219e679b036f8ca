package server

import (
	"cmp"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/wire"
)

// conn is the portable driver: a goroutine that reads, lets the session work,
// and writes. While it waits for input it can be woken, so that a reply that had
// to wait needs no thread of its own: wake makes the pending read time out.
type conn struct {
	client
	server  *Server
	nc      net.Conn
	session *Session
	queue   *connQueue

	deadline bool   // the read deadline is set, or wake may have set it
	served   uint64 // how many requests the session had served when last asked
	begun    time.Time
	drained  int // how often it was read since the end of the drain

	transport *transport // nil without the server's own TLS
	releasing bool       // its buffers are to be released if the next read takes tlsIdle

	closed  atomic.Bool // the server has closed nc
	woken   atomic.Bool
	queued  atomic.Pointer[auth.Grant] // of a request that is in a queue while a write may block
	wakings chan struct{}              // of one: for the waits that do not read
}

const (
	// lingerTime is how long a closed connection may take to go away by itself.
	lingerTime = time.Second

	// lingerBytes is how much of what a client still sends is dropped before
	// the connection is cut.
	lingerBytes = 1 << 20

	// drainQuiet is how long a shutdown waits for what clients have sent to
	// arrive. It is one moment for all: a client that goes on asking must not
	// keep the server from stopping.
	drainQuiet = 50 * time.Millisecond

	// resignLinger replaces drainQuiet for a client that is still sending when its session resigns.
	// Closing earlier would reset the connection, and could discard the last line.
	resignLinger = 250 * time.Millisecond

	// drainReads is how often a connection is read after that moment, for what
	// the kernel holds already: more than its buffer can be, in maxInput.
	drainReads = 256

	// drainRead is how long such a read may take. What is there is read at once;
	// the rest is for a machine so busy that the goroutine waits for its turn.
	drainRead = 100 * time.Millisecond

	// writePiece is how much of a reply a client must take within WriteTimeout,
	// in bytes: a large reply may take longer.
	writePiece = 64 << 10

	// tlsIdle is how long a connection keeps a large TLS buffer without input. A read blocks with
	// its buffer, so releasing that after each request would allocate one for each.
	tlsIdle = 100 * time.Millisecond
)

// longAgo is a deadline that makes a pending read end at once.
var longAgo = time.Unix(1, 0)

func newConn(s *Server, nc net.Conn, d wire.Dialect) *conn {
	c := &conn{server: s, nc: nc, transport: transportOf(nc), wakings: make(chan struct{}, 1)}
	c.init(nc.RemoteAddr(), nc.LocalAddr(), &s.env)
	c.session = newSession(d, &s.env, c.wake)
	c.session.attach(&c.client)
	c.session.account.interrupt = c.interruptWrite
	c.queue = newConnQueue(c)
	return c
}

// tcpSocket returns the TCP socket that nc is or wraps, as TLS does, or else nil.
func tcpSocket(nc net.Conn) *net.TCPConn {
	tcp, _ := netconn.Raw(nc).(*net.TCPConn)
	return tcp
}

// reset closes the TCP socket and discards its unsent replies, which the kernel would otherwise keep.
func (c *conn) reset() {
	if tcp := tcpSocket(c.nc); tcp != nil {
		tcp.SetLinger(0)
		tcp.Close()
	}
}

// interruptWrite makes a blocked write fail.
func (c *conn) interruptWrite() { c.nc.SetWriteDeadline(longAgo) }

// interruptIfRevoked ends a connection that cannot take a turn to leave its queue after a reload.
func (c *conn) interruptIfRevoked() {
	if old := c.queued.Load(); old != nil && !c.login.user.Load().Grant().Covers(old) {
		c.interruptWrite()
	}
}

// wake sees to it that the driver does not wait.
//
// The driver sets its read deadline, then looks at woken, then reads. If it
// finds woken unset, this store comes later, and so does the deadline of wake,
// which then ends the read.
func (c *conn) wake() {
	c.woken.Store(true)
	c.nc.SetReadDeadline(longAgo)
	c.interruptIfRevoked()
	chans.Signal(c.wakings)
}

func (c *conn) cut() {
	c.closed.Store(true)
	if t := transportOf(c.nc); t != nil {
		t.Close() // closing TLS writes an alert, which may block
	} else {
		c.nc.Close()
	}
	c.wake()
}

func (c *conn) skipDetection() { c.session.parser.Reset(c.session.idle.dialect, true) }

func (c *conn) serve(net.Conn) { go c.run() }

// run drives the session to its end.
func (c *conn) run() {
	defer c.server.removeConn(c)
	if c.server.env.handshake(c.nc, &c.client) != nil {
		c.session.Close()
		closeGently(transportOf(c.nc).Conn, drainQuiet) // or a reset could discard the alert
		return
	}
	err := c.loop()
	behind := c.session.out.sendable() > 0
	c.session.Close()
	if err == nil {
		err = c.queue.drain()
	}
	switch {
	case err == nil && (c.server.env.resigned.Load() || c.dismissed.Load()):
		closeAfterResign(c.nc)
		return
	case err == nil && c.server.stopped():
		closeGently(c.nc, drainQuiet)
		return
	case err == nil:
		closeGently(c.nc, lingerTime)
		return
	case err == errReclaimed:
		c.server.env.hangups.log(c.server.env.Logger, c.server.env.now(), c.session.idle.dialect, err.Error())
	case errors.Is(err, os.ErrDeadlineExceeded):
		c.server.env.Gate.Timeouts.Add(1)
		c.server.env.Logger.Info("connection closed: timeout", "connection", c.id, "remote", c.remote)
	}
	if behind {
		c.reset()
	}
	c.nc.Close()
}

// loop returns nil when all is said, and an error if the connection is no good
// any more.
func (c *conn) loop() error {
	for !c.closed.Load() {
		if c.woken.Swap(false) {
			c.deadline = true
		}
		want := c.session.Step()
		c.noteRequests(c.session, 0)
		if want != WantTurn || c.session.out.sendable() >= highWater {
			if err := c.flush(); err != nil {
				return err
			}
		}
		if c.session.out.ends(want, c.session.blocked) && !netconn.CloseWrite(c.nc) {
			c.session.EOF()
			continue
		}
		switch want {
		case WantClose:
			return nil
		case WantTurn:
			runtime.Gosched()
		case WantFlush:
			if c.session.Stuck() {
				c.session.report(false)
				c.await()
			}
		case WantInput:
			if err := c.read(); err != nil {
				return err
			}
		}
	}
	return net.ErrClosed
}

// await waits to be woken, without reading.
func (c *conn) await() {
	if !c.woken.Load() {
		<-c.wakings
	}
}

// awaitBlindly waits to be woken when the client has sent more than there is room for. That
// it has gone would not be noticed, so a wait for a lock or a message ends after RequestTimeout.
func (c *conn) awaitBlindly() {
	if c.woken.Load() {
		return
	}
	timer := time.NewTimer(c.server.env.RequestTimeout)
	defer timer.Stop()
	select {
	case <-c.wakings:
	case <-timer.C:
		c.session.GiveUp()
	}
}

// flush writes what may be sent. The client must take each piece within
// WriteTimeout.
func (c *conn) flush() error {
	s := c.session
	if s.out.streaming() {
		s.shrink()
	}
	for s.out.sendable() > 0 {
		c.nc.SetWriteDeadline(time.Now().Add(c.server.env.WriteTimeout))
		s.report(true)
		if s.env.users && s.queued() {
			c.queued.Store(c.login.grant)
			c.interruptIfRevoked()
		}
		c.queue.beginWrite()
		n, err := c.write()
		c.queued.Store(nil)
		c.queue.endWrite()
		s.Sent(n)
		c.server.env.Gate.BytesWritten.Add(uint64(n))
		c.login.countWritten(n)
		if err != nil && s.account.mustRelease() {
			return cmp.Or(s.release(), err)
		}
		if err != nil && !c.survives(err) {
			return err
		}
	}
	return nil
}

// survives reports whether the session goes on after an error of the socket.
func (c *conn) survives(err error) bool {
	broken := !errors.Is(err, os.ErrDeadlineExceeded) && !c.closed.Load()
	return broken && survivesReset(c.session)
}

// write writes one piece.
func (c *conn) write() (int, error) {
	if !c.session.out.streaming() {
		out := c.session.Output()
		return c.nc.Write(out[:min(len(out), writePiece)])
	}
	var pieces net.Buffers
	c.session.out.pieces(writePiece, func(b []byte) { pieces = append(pieces, b) })
	n, err := pieces.WriteTo(c.nc)
	return int(n), err
}

// read waits for input, for a wake-up, or for the end of the time that the
// client has.
func (c *conn) read() error {
	if c.session.blocked == forResult || c.session.in.oversized() || c.watching.Load() {
		c.session.shrink()
	}
	room := c.session.Room()
	c.session.report(true)
	if c.session.account.mustRelease() {
		return c.session.release()
	}
	if len(room) == 0 {
		switch {
		case c.session.blocked == forMemory:
			c.begun = time.Time{} // this wait does not count against the client
			c.await()
		case c.session.Waiting() && c.server.stopped() && !c.session.Ended():
			c.session.EOF()
		case c.session.Waiting():
			c.awaitBlindly()
		}
		return nil
	}
	deadline, draining := c.readDeadline()
	until := deadline
	if c.releasing {
		until = earlier(deadline, time.Now().Add(tlsIdle))
	}
	if c.deadline || !until.IsZero() {
		c.nc.SetReadDeadline(until)
		c.deadline = !until.IsZero()
	}
	if c.woken.Load() {
		return nil
	}
	n, err := c.nc.Read(room)
	if n > 0 {
		c.session.Received(n)
		c.server.env.Gate.BytesRead.Add(uint64(n))
		c.login.countRead(n)
		c.releasing = c.transport != nil && c.transport.input.Size() > smallBuffer
		return nil
	}
	if c.releasing && !time.Now().Before(until) {
		c.transport.input.Release()
		c.releasing = false
	}
	switch {
	case errors.Is(err, io.EOF):
		endInput(c.session)
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded) && (deadline.IsZero() || time.Now().Before(deadline)):
		c.deadline = true // that of wake, which may come after its mark was seen
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded) && draining:
		c.session.EOF() // what has arrived is all that is answered
		return nil
	case err != nil && c.survives(err):
		return nil
	}
	return err
}

// earlier returns the earlier of two times. A zero deadline is never reached.
func earlier(deadline, t time.Time) time.Time {
	if deadline.IsZero() || t.Before(deadline) {
		return t
	}
	return deadline
}

// readDeadline returns when the client must have sent something. When the
// server stops, that is soon.
func (c *conn) readDeadline() (deadline time.Time, draining bool) {
	env := &c.server.env
	served := c.session.Served()
	switch {
	case c.server.stopped():
		return c.drainDeadline(), true
	case c.session.Waiting():
		return time.Time{}, false
	case c.session.Begun():
		if c.begun.IsZero() || served != c.served {
			c.begun, c.served = time.Now(), served
		}
		return c.begun.Add(env.RequestTimeout), false
	}
	c.begun = time.Time{}
	if env.IdleTimeout > 0 && !c.session.Stuck() { // or it waits for us
		return time.Now().Add(env.IdleTimeout), false
	}
	return time.Time{}, false
}

// drainDeadline returns until when a connection is read while the server stops.
func (c *conn) drainDeadline() time.Time {
	soon := time.Now().Add(drainRead)
	if soon.Before(c.server.drainEnd) {
		return c.server.drainEnd
	}
	if c.drained++; c.drained > drainReads {
		c.session.EOF()
	}
	return soon
}

// closeGently closes the sending side first and drops what the client still
// sends for a while: closing at once would make the kernel reset the connection,
// and the last reply might be lost with it.
func closeGently(nc net.Conn, within time.Duration) {
	if netconn.CloseWrite(nc) {
		nc.SetReadDeadline(time.Now().Add(within))
		io.CopyN(io.Discard, nc, lingerBytes)
	}
	nc.Close()
}

// closeAfterResign is closeGently for a client that may have any amount of input under way.
func closeAfterResign(nc net.Conn) {
	defer nc.Close()
	if !netconn.CloseWrite(nc) {
		return
	}
	for _, within := range [...]time.Duration{drainQuiet, resignLinger} {
		nc.SetReadDeadline(time.Now().Add(within))
		if n, err := io.Copy(io.Discard, nc); n == 0 || err == nil {
			return
		}
	}
}
