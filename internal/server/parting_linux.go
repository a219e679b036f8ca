package server

import (
	"math"
	"syscall"
)

// part begins to close a connection in which all is said. As closeGently, it closes
// the sending side first, and drops what the client still sends for a while.
func (l *loop) part(c *sock) {
	c.session.Close()
	c.session = nil
	c.stopTiming()
	if c.closeWrite() != nil {
		l.remove(c)
		return
	}
	within := lingerTime
	if l.server.stopped() {
		within = drainQuiet
	}
	l.lingers.add(c, l.now()+within)
	c.rubble, c.readable = lingerBytes, true
	if l.server.env.resigned.Load() || c.dismissed.Load() {
		c.rubble = math.MaxInt32 // as closeAfterResign
	}
	l.linger(c)
}

// closeWrite closes the sending side.
func (c *sock) closeWrite() error {
	if c.tls != nil {
		c.tls.tls.CloseWrite()
	}
	return syscall.Shutdown(c.fd, syscall.SHUT_WR)
}

// linger drops some of what the client still sends, and closes the connection when
// that is the end, or enough.
func (l *loop) linger(c *sock) {
	if !c.readable {
		return
	}
	n, errno := receive(c.fd, l.rubbish[:])
	switch {
	case errno == syscall.EAGAIN:
		c.readable = false
	case n <= 0 && errno != syscall.EINTR, n >= int(c.rubble):
		l.endLinger(c)
	default:
		if c.rubble == math.MaxInt32 {
			l.restart(c, &l.lingers, resignLinger)
		}
		c.rubble -= int32(max(n, 0))
		l.again(c)
	}
}

// endLinger closes a lingering connection, unless its send queue is still widened: the kernel would
// keep that queue outside the allowance.
func (l *loop) endLinger(c *sock) {
	q := &l.sendQueues
	if q.widened[c] != nil {
		q.observe(l.now())
	}
	switch w := q.widened[c]; {
	case w == nil || w.queued <= drainedQueue || l.server.stopped():
		l.remove(c)
	case l.now()-w.since > l.server.env.WriteTimeout:
		c.behind = true // discard its queue
		l.kick(c)
	default:
		c.readable = false
		l.restart(c, &l.lingers, lingerTime)
	}
}

// kick closes a connection that has taken too long. A log may be slow: whoever
// writes to it is no loop.
func (l *loop) kick(c *sock) {
	l.close(c)
	env := &l.server.env
	env.Gate.Timeouts.Add(1)
	go func() {
		env.Logger.Info("connection closed: timeout", "connection", c.id, "remote", c.remote)
		l.server.removeConn(c)
	}()
}

// remove closes a connection, whatever it is about.
func (l *loop) remove(c *sock) {
	l.close(c)
	l.server.removeConn(c)
}

func (l *loop) close(c *sock) {
	c.stopTiming()
	if c.idle.waits() {
		c.session = l.pool.resume(&c.idle, &c.client, c.wakeUp) // it ends the wait
	}
	if c.session != nil {
		c.session.Close()
		c.session = nil
	}
	if c.behind { // reset it, or the kernel would keep the replies that the client does not read
		syscall.SetsockoptLinger(c.fd, syscall.SOL_SOCKET, syscall.SO_LINGER, &syscall.Linger{Onoff: 1})
	}
	delete(l.sendQueues.widened, c)
	l.socks[c.fd] = nil
	syscall.Close(c.fd)
	c.fd = -1
	l.size.Add(-1)
}
