package migrate

import (
	"bufio"
	"errors"
	"net"
	"slices"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/wire"
)

// A pipeline sends batches of idempotent requests, each of which has one reply, and
// resends those that get a transient one.
type pipeline struct {
	client  *remote.Client
	backoff backoff

	// cluster makes it also resend requests whose outcome is unknown. A single server that has closed the
	// connection may have lost acknowledged items, so that is an error.
	cluster bool
	resent  bool // the current batch has such requests
}

func newPipeline(c *remote.Client) *pipeline {
	return &pipeline{client: c, backoff: backoff{timeout: c.Timeout}}
}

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
	p.resent = false
	p.backoff.run(func() error {
		fatal = p.outlastFailover(func() (err error) {
			calls, err = p.attempt(calls)
			return err
		})
		if fatal != nil || len(calls) == 0 {
			return nil
		}
		return remote.ReplyError(calls[0].refusal)
	})
	for i := 0; i < len(calls) && fatal == nil; i++ {
		fatal = calls[i].done(&wire.Reply{Kind: wire.ReplyServerError, Line: []byte(calls[i].refusal)})
	}
	return fatal
}

// outlastFailover calls try, and repeats it for the client's timeout while a cluster leaves its outcome unknown.
func (p *pipeline) outlastFailover(try func() error) error {
	err := try()
	deadline := time.Now().Add(p.client.Timeout)
	for p.cluster && isUnknownOutcome(err) && time.Now().Before(deadline) {
		time.Sleep(100 * time.Millisecond)
		err = reconnect(p.client)
		if err == nil {
			err = try()
		}
	}
	return err
}

// attempt sends each call once and returns those to retry. In a cluster, they include the calls whose outcome is
// unknown, and err then says why.
func (p *pipeline) attempt(calls []batchCall) (again []batchCall, err error) {
	c := p.client
	if len(calls) == 0 {
		return nil, nil
	}
	if err := reconnect(c); err != nil && (p.cluster || calls[0].refusal == "") {
		return calls, err
	} else if err != nil {
		return calls, nil
	}
	defer p.send(calls)()
	var unknown error
	for i, one := range calls {
		r, err := c.Receive()
		if err != nil && p.cluster {
			again, unknown = append(again, calls[i:]...), err
			break
		}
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
		if p.cluster && string(r.Line) == wire.ErrOutcome {
			again, unknown = append(again, one), exit.Unreachable("%w", remote.ReplyError(r.Line))
		} else if retryWindow(string(r.Line), c.Timeout) > 0 {
			one.refusal = string(r.Line)
			again = append(again, one)
		} else if err := one.done(r); err != nil {
			c.Broken = true
			return nil, err
		}
	}
	again = slices.DeleteFunc(again, func(c batchCall) bool { return c.superseded != nil && c.superseded() })
	p.resent = p.resent || unknown != nil
	return again, unknown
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
