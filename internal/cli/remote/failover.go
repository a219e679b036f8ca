package remote

import (
	"bufio"
	"cmp"
	"errors"
	"net"
	"os"
	"slices"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/repeat"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// A sentRequest has one reply, in this dialect.
type sentRequest struct {
	dialect wire.Dialect
	request []byte
	timeout time.Duration
	write   *write // may be nil
}

// record returns a request with the current settings of the connection.
func (c *Client) record(request []byte) sentRequest {
	return sentRequest{dialect: c.Dialect, request: request, timeout: c.Timeout}
}

func (s sentRequest) parse() *wire.Request {
	parser := wire.Parser{Dialect: s.dialect, MaxItemSize: len(s.request)}
	var r wire.Request
	parser.Next(s.request, &r)
	return &r
}

// isUnsafe reports whether the request must not simply be sent again after its reply was lost.
func (s sentRequest) isUnsafe() bool { return repeat.OfRequest(s.parse()) < repeat.Idempotent }

// RoundTrip sends a request and waits for its first reply. It follows a change of leader.
func (c *Client) RoundTrip(request []byte) (*wire.Reply, error) {
	return c.deliverOne(c.record(request), c.Transaction)
}

func (c *Client) deliverOne(request sentRequest, t *Transaction) (r *wire.Reply, err error) {
	request.write = c.newWrite(request)
	_, err = c.deliver([]sentRequest{request}, t, func(_ int, reply *wire.Reply) { r = reply })
	return r, err
}

// Pipeline is RoundTrip for many requests at once. It passes the first reply of each to handle, which reads any further
// ones, and returns their number. It stops early at an error, or if handle leaves the connection Broken.
func (c *Client) Pipeline(requests [][]byte, handle func(i int, r *wire.Reply)) (answered int, err error) {
	records := make([]sentRequest, len(requests))
	for i, request := range requests {
		records[i] = c.record(request)
	}
	return c.deliver(records, c.Transaction, handle)
}

// deliver is Pipeline for requests that belong to t, if that is not nil. Every request of a command passes through it.
// After a change of leader or a restart it reconnects, and sends the unanswered ones again if that is safe.
func (c *Client) deliver(requests []sentRequest, t *Transaction, handle func(int, *wire.Reply)) (answered int, err error) {
	if len(requests) == 0 {
		return 0, nil
	}
	var fatal error                                // why reconnecting is pointless
	durable := c.Offer.Accepted() && !c.OwnRetries // so the server is expected back
	c.leader.Retry(c.interrupt, func() bool {
		if err != nil {
			if again, failed := c.reconnect(t); again || durable && exit.Code(failed) == exit.CodeUnreachable {
				return true
			} else if fatal = failed; fatal != nil {
				return false
			}
		}
		err = c.attempt(requests[answered:], func(r *wire.Reply) {
			if t != nil {
				t.sent = append(t.sent, requests[answered])
			}
			handle(answered, r)
			answered++
		})
		return err != nil && c.mayResend(requests[answered:], durable, err)
	})
	if err == nil {
		return answered, nil
	} else if w := requests[0].write; w != nil && w.lost || !errors.Is(err, handshake.ErrNoLeader) {
		return answered, c.lost(err)
	}
	c.Broken = true
	return answered, cmp.Or(fatal, exit.Unreachable("%s: the request was not executed: %w", c.Addr, handshake.ErrNoLeader))
}

// mayResend reports whether requests that have no result because of err may go over the next connection.
func (c *Client) mayResend(unanswered []sentRequest, durable bool, err error) bool {
	line, refused := err.(ReplyError)
	gaveUp := err == textconn.ErrSilent || errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, net.ErrClosed)
	switch {
	case errors.Is(err, handshake.ErrNoLeader), err == textconn.ErrNoOffer:
		return true
	case refused:
		return textconn.ConcernsStamp(string(line))
	case err == textconn.ErrOtherDatabase, err == errIDExpired, errors.Is(err, wire.ErrReply):
		return false
	case !c.Link.Listed && (!durable || gaveUp):
		return false
	case unanswered[0].write.lose():
		return true
	}
	onlyQueued := c.Transaction != nil
	resend := onlyQueued || c.resendsWrites || !slices.ContainsFunc(unanswered, sentRequest.isUnsafe)
	c.Resent = c.Resent || resend
	return resend
}

// ResendWrites declares that the server is a cluster, even behind one address, and that all further requests are safe
// to repeat after a change of leader.
func (c *Client) ResendWrites() { c.resendsWrites, c.Link.Listed = true, true }

// attempt sends requests once, and passes the first reply of each to handle.
func (c *Client) attempt(requests []sentRequest, handle func(*wire.Reply)) (err error) {
	if c.Link.Replaced.Err() != nil {
		return handshake.ErrNoLeader
	}
	defer func(current wire.Dialect) { c.Dialect = current }(c.Dialect)
	var unsent error
	if len(requests) == 1 {
		request, err := requests[0].write.encode(c, requests[0].request)
		if err != nil {
			return err
		}
		c.SetWriteDeadline(time.Now().Add(requests[0].timeout))
		if _, unsent = c.Write(request); errors.Is(unsent, os.ErrDeadlineExceeded) {
			return unsent
		}
	} else {
		wait := c.sendInBackground(requests)
		defer func() { wait(err != nil || c.Broken) }()
	}
	for _, s := range requests {
		c.Dialect, c.Timeout = s.dialect, s.timeout
		err := c.receive() // a server that has already closed may have said why
		if isLastWord(err) {
			return err
		} else if err := cmp.Or(unsent, err); err != nil {
			return err
		}
		if err := s.write.review(&c.reply); err != nil {
			return err
		}
		if handle(&c.reply); c.Broken {
			break
		}
	}
	return nil
}

// tlsRecord is the size of the largest TLS record, in bytes.
const tlsRecord = 16 << 10

// sendInBackground does not wait, because a server stops reading while its replies are not read. A failed write shows
// as a missing reply.
func (c *Client) sendInBackground(requests []sentRequest) (wait func(abandon bool)) {
	conn, sent := c.Conn, make(chan struct{})
	conn.SetWriteDeadline(time.Time{}) // the reader has the deadline
	go func() {
		defer close(sent)
		out := bufio.NewWriterSize(conn, tlsRecord)
		for _, s := range requests {
			// memcached 1.6.18 overlooks the requests that share a TLS record with the end of a value.
			if len(s.request) > out.Available() {
				out.Flush()
			}
			out.Write(s.request) // bypasses the buffer if it is larger
		}
		out.Flush()
	}()
	return func(abandon bool) {
		if abandon {
			conn.Close()
		}
		conn.SetWriteDeadline(time.Now().Add(c.Timeout))
		<-sent
	}
}

// Reconnect replaces the connection if it is Broken. It waits for a leader, and for
// a server that is at its connection limit.
func (c *Client) Reconnect() error {
	if !c.Broken {
		return nil
	}
	err := Retry(Transient(c.Timeout), func() error {
		return c.awaitLeader(func() (bool, error) { return c.reconnect(nil) })
	})
	c.Broken = err != nil
	return err
}

// reconnect is one attempt to replace the connection by one to the current leader, with the same protocol and with the
// requests of t. Its results are those of connect.
func (c *Client) reconnect(t *Transaction) (again bool, err error) {
	c.Conn.Close()
	current, timeout := c.Dialect, c.Timeout
	defer func() { c.Dialect, c.Timeout = current, timeout }()
	dialect := current
	if t != nil {
		dialect = t.sent[0].dialect
	}
	again, err = c.connect(func(fresh *textconn.Conn) error { return fresh.Configure(dialect, nil) })
	if err != nil || t == nil {
		return again, err
	}
	// Without begin, the other requests would be executed at once.
	if err = c.attempt(t.sent[:1], func(*wire.Reply) {}); err == nil && c.reply.Kind != wire.ReplyOK {
		err = ReplyError(c.reply.Line)
	}
	if err == nil {
		err = c.attempt(t.sent[1:], func(*wire.Reply) {})
	}
	return err != nil, err
}
