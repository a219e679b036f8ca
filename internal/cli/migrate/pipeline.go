package migrate

import (
	"context"
	"errors"
	"slices"

	"weensydb/internal/cli/remote"
	"weensydb/internal/wire"
)

// A pipeline sends batches of idempotent requests, each of which has one reply, and
// resends those that get a transient one.
type pipeline struct {
	client  *remote.Client
	retrier remote.Retrier
}

func newPipeline(c *remote.Client) *pipeline {
	return &pipeline{client: c, retrier: remote.Retrier{Window: remote.Transient(c.Timeout)}}
}

// A requestBatch has requests, and the functions that handle them by their index.
type requestBatch struct {
	requests [][]byte

	// done receives the final reply to a request, which is valid until done returns.
	done func(index int, r *wire.Reply) error

	// superseded, if set, is asked before a retry. If it returns true, the request is dropped.
	superseded func(index int) bool
}

// A batchCall is a request of a batch that has no final reply yet.
type batchCall struct {
	index   int
	refusal string // the last transient reply
}

// run completes the requests. A retried one takes effect after later ones that succeeded.
func (p *pipeline) run(b requestBatch) error {
	calls := make([]batchCall, len(b.requests))
	for i := range calls {
		calls[i].index = i
	}
	var fatal error
	p.retrier.Run(context.Background(), func() error {
		calls, fatal = p.attempt(b, calls)
		if fatal != nil || len(calls) == 0 {
			return nil
		}
		return remote.ReplyError(calls[0].refusal)
	})
	for i := 0; i < len(calls) && fatal == nil; i++ {
		fatal = b.done(calls[i].index, &wire.Reply{Kind: wire.ReplyServerError, Line: []byte(calls[i].refusal)})
	}
	return fatal
}

// attempt sends the calls and returns those to retry.
func (p *pipeline) attempt(b requestBatch, calls []batchCall) (again []batchCall, fatal error) {
	if err := p.client.Reconnect(); err != nil && !p.client.Link.Listed && calls[0].refusal != "" {
		return calls, nil // the refusal stays the reason
	} else if err != nil {
		return nil, err
	}
	requests := make([][]byte, len(calls))
	for i := range calls {
		requests[i] = b.requests[calls[i].index]
	}
	answered, err := p.client.Pipeline(requests, func(i int, r *wire.Reply) {
		succeeded := r.Kind == wire.ReplyMetaHeader || r.Kind == wire.ReplyMetaValue
		if !succeeded && p.retrier.Window(remote.ReplyError(r.Line)) > 0 {
			calls[i].refusal = string(r.Line)
			again = append(again, calls[i])
		} else if fatal = b.done(calls[i].index, r); fatal != nil {
			p.client.Broken = true
		}
	})
	if err != nil { // memcached closes the connection after some out-of-memory replies
		refusal := calls[answered].refusal
		if len(again) > 0 {
			refusal = again[0].refusal
		}
		if refusal == "" || p.client.Link.Listed || errors.Is(err, wire.ErrReply) {
			return nil, err
		}
		for _, rest := range calls[answered:] {
			rest.refusal = refusal
			again = append(again, rest)
		}
	}
	return slices.DeleteFunc(again, func(c batchCall) bool { return b.superseded != nil && b.superseded(c.index) }), fatal
}
