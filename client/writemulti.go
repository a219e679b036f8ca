package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/hook"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// SetMulti stores values under their keys, in one round trip for up to 4,096 keys. The writes share fsyncs, but are not
// atomic: an error names one key that failed, and any of the others may have been stored. If a key is
// invalid, nothing is stored.
func (cl *Client) SetMulti(ctx context.Context, values map[string][]byte, options ...Option) error {
	for key, value := range values {
		if err := checkSize(key, value); err != nil {
			return &OpError{"SetMulti", key, err}
		}
	}
	p := lowlevel.Apply(options)
	how := p.Store(wire.Store{}, time.Now())
	w := multiWrite{cl, "SetMulti", wire.MetaSet, wire.ReplyMetaHeader, how.Exptime, func(dst []byte, key string) []byte {
		return protocol.AppendStore(dst, key, values[key], how)
	}}
	return w.run(ctx, slices.Collect(maps.Keys(values)))
}

// DeleteMulti removes the items under keys, and ignores missing keys. Like SetMulti, it needs few
// round trips and is not atomic.
func (cl *Client) DeleteMulti(ctx context.Context, keys ...string) error {
	return multiWrite{cl, "DeleteMulti", wire.Delete, wire.ReplyDeleted, 0, protocol.AppendDelete}.run(ctx, keys)
}

// A multiWrite makes the same kind of request for many keys.
type multiWrite struct {
	client  *Client
	op      string
	request wire.Op
	want    wire.ReplyKind
	exptime int64
	encode  func(dst []byte, key string) []byte
}

// run writes the keys of each shard in parallel. An unknown outcome takes precedence over other errors.
func (w multiWrite) run(ctx context.Context, keys []string) (err error) {
	cl := w.client
	defer hook.Start(ctx, cl.config.Hook, w.op, keys...).End(&err)
	for i, key := range keys {
		if err := cl.check(ctx, keys[i:i+1]); err != nil {
			return &OpError{w.op, key, err}
		}
	}
	parts := cl.keysByShard(keys)
	if len(parts) <= 1 {
		return w.inBatches(ctx, keys)
	}
	results := make([]error, len(parts))
	var writers sync.WaitGroup
	for i, part := range parts {
		writers.Go(func() { results[i] = w.inBatches(ctx, part) })
	}
	writers.Wait()
	for _, result := range results {
		if err == nil || errors.Is(result, ErrUnknownOutcome) {
			err = result
		}
	}
	return err
}

// inBatches writes as many keys at a time as may have stamps.
func (w multiWrite) inBatches(ctx context.Context, keys []string) error {
	if w.client.unstamped.Load() {
		return w.pipelined(ctx, keys)
	}
	for batch := range slices.Chunk(keys, maxStamps) {
		if err := w.pipelined(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

// pipelined makes one call for all keys, and further calls for those whose requests were not executed.
func (w multiWrite) pipelined(ctx context.Context, keys []string) (err error) {
	began, retry := time.Now(), handshake.NewBackoff(firstRetry, maxRetry)
	for len(keys) > 0 {
		var cause error
		switch keys, cause, err = w.attempt(ctx, keys); {
		case len(keys) == 0:
		case time.Since(began) > w.client.config.Timeout:
			return &OpError{w.op, keys[0], cause}
		case !retry.Pause(ctx):
			return &OpError{w.op, keys[0], fmt.Errorf("%w: %w", cause, ctx.Err())}
		}
	}
	return err
}

// attempt returns either the keys to try again and the cause, or the result.
func (w multiWrite) attempt(ctx context.Context, keys []string) (again []string, cause, err error) {
	c := w.client.newCall(w.request, w.want)
	defer c.release()
	c.partial, c.replies, c.exptime = true, len(keys), w.exptime
	for _, key := range keys {
		c.writes = append(c.writes, len(c.request))
		c.request = w.encode(c.request, key)
	}
	if err := w.client.do(ctx, c, keys); err != nil {
		return nil, nil, &OpError{w.op, keys[0], err}
	}
	if c.tried || errors.Is(c.refusal, ErrKey) { // only a refusal without replies leaves it so
		return nil, nil, opError(w.op, keys[:1], c.failure(c.refusal))
	}
	for i := range c.answers {
		switch err := c.answers[i].err; {
		case err == ErrHeld, c.batch.Stamped() && stampLine(err) != "", errors.Is(err, ErrShardUnavailable) && c.unsent:
			again, cause = append(again, keys[i]), cmp.Or(cause, err)
		case err != nil && err != ErrNotFound:
			return nil, nil, &OpError{w.op, keys[i], err}
		}
	}
	return append(again, keys[len(c.answers):]...), cmp.Or(cause, c.err, c.refusal), nil
}
