package migrate

import (
	"bufio"
	"errors"
	"net"
	"slices"
	"time"

	"weensydb/internal/cli/remote"
	"weensydb/wire"
)

// A pipeline sends batches of idempotent requests, each of which has one reply, and
// resends those that get a transient one.
type pipeline struct {
	client  *remote.Client
	backoff backoff
}

func newPipeline(c *remote.Client) *pipeline { return &pipeline{c, backoff{timeout: c.Timeout}} }

// A batchCall is a request of a batch. done receives its final reply, which is valid until
// done returns.
type batchCall struct {
	request []byte
	done    func(*wire.Reply) error
	refusal string // the last transient reply

	// superseded, if set, is asked before a retry. If it returns true, the call is dropped.
	superseded func() bool
}

// run completes the calls. A retried call takes effect after later ones that succeeded.
func (p *pipeline) run(calls []batchCall) error {
	var fatal error
	p.backoff.run(func() error {
		if calls, fatal = p.attempt(calls); fatal != nil || len(calls) == 0 {
			return nil
		}
		return remote.ReplyError(calls[0].refusal)
	})
	for i := 0; i < len(calls) && fatal == nil; i++ {
		fatal = calls[i].done(&wire.Reply{Kind: wire.ReplyServerError, Line: []byte(calls[i].refusal)})
	}
	return fatal
}

// attempt sends each call once and returns those to retry.
func (p *pipeline) attempt(calls []batchCall) (again []batchCall, err error) {
	c := p.client
	if len(calls) == 0 {
		return nil, nil
	}
	if err := reconnect(c); err != nil && calls[0].refusal == "" {
		return nil, err
	} else if err != nil {
		return calls, nil
	}
	defer p.send(calls)()
	for i, one := range calls {
		r, err := c.Receive()
		if err != nil {
			// memcached closes the connection after some out-of-memory replies.
			if len(again) > 0 {
				one.refusal = again[0].refusal
			}
			if one.refusal == "" || errors.Is(err, wire.ErrReply) {
				return nil, err
			}
			for _, rest := range calls[i:] {
				rest.refusal = one.refusal
				again = append(again, rest)
			}
			break
		}
		if retryWindow(string(r.Line), c.Timeout) > 0 {
			one.refusal = string(r.Line)
			again = append(again, one)
		} else if err := one.done(r); err != nil {
			c.Broken = true
			return nil, err
		}
	}
	return slices.DeleteFunc(again, func(c batchCall) bool { return c.superseded != nil && c.superseded() }), nil
}

// send writes in the background, because a server stops reading while its replies are
// not read. A failed write shows as a missing reply.
func (p *pipeline) send(calls []batchCall) (wait func()) {
	requests := make(net.Buffers, len(calls))
	for i := range calls {
		requests[i] = calls[i].request
	}
	c, sent := p.client, make(chan struct{})
	c.Conn.SetWriteDeadline(time.Time{}) // the reader has the deadline
	go func() {
		defer close(sent)
		if c.Security.TLS == nil {
			requests.WriteTo(c.Conn)
		} else {
			writeRecords(c.Conn, requests)
		}
	}()
	return func() {
		if c.Broken {
			c.Close()
		}
		c.Conn.SetWriteDeadline(time.Now().Add(c.Timeout))
		<-sent
	}
}

// writeRecords packs whole requests into TLS records. memcached 1.6.18 overlooks the requests
// that share a record with the end of a value.
func writeRecords(conn net.Conn, requests [][]byte) {
	out := bufio.NewWriterSize(conn, 16<<10) // the largest record
	for _, request := range requests {
		if len(request) > out.Available() {
			out.Flush()
		}
		out.Write(request) // bypasses the buffer if it is larger
	}
	out.Flush()
}
