package rpc

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"connectrpc.com/connect"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/watch"
	"weensydb/internal/base/chans"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

var changeKinds = [...]api.Change_Kind{watch.Put: api.Change_KIND_PUT, watch.Delete: api.Change_KIND_DELETE, watch.Flush: api.Change_KIND_FLUSH}

func serveWatch(c *call, m *api.WatchRequest, to *connect.ServerStream[api.WatchResponse]) (err error) {
	if m.Exact {
		err = c.checkKeys(wire.Get, m.Prefix)
	} else {
		err = c.checkKeyPrefix(m.Prefix)
	}
	if err != nil {
		return err
	}
	id, err := c.identity()
	if err != nil {
		return err
	}
	position, identity := m.GetAfter(), wire.FormatIdentity(id.Database)
	request := watch.Request{Key: m.Prefix, Exact: m.Exact, Resume: m.After != nil, After: position, Identity: m.Identity}
	for event, err := range c.watch(c.ctx, request) {
		if errors.Is(err, watch.ErrSlow) {
			err = fmt.Errorf("%w: resume after position %d", err, position)
		}
		if err != nil {
			return watchError(err)
		}
		err = c.sendEvent(to, event, identity, m.Fragments)
		for err == watch.ErrLater {
			err = c.repeatPosition(to, position)
			if err == nil {
				err = c.sendEvent(to, event, identity, m.Fragments)
			}
		}
		if err != nil {
			return err
		}
		position, identity = event.Position, ""
	}
	return nil
}

// repeatPosition follows watch.ErrLater.
func (c *call) repeatPosition(to *connect.ServerStream[api.WatchResponse], position uint64) error {
	if !chans.Sleep(c.ctx, watch.LaterPause) {
		return watchError(c.ctx.Err())
	}
	return c.sendEvent(to, watch.Event{Position: position}, "", false)
}

// sendEvent gets the memory for all of an event before it loads any stub, so that it never waits for memory
// with one in hand. An event that exceeds the budget takes all of it: a refusal would end every resumed watch too.
func (c *call) sendEvent(to *connect.ServerStream[api.WatchResponse], event watch.Event, identity string, fragments bool) error {
	defer c.release()
	size := event.Size() + event.DeferredSize()
	if fragments {
		size = min(size, max(fragmentBytes, c.limits.MaxItemSize))
	}
	forMessage := replyCopies * size
	if err := c.reserve(int(min(forMessage+event.Missing(), c.memory.Budget.Limit()))); err != nil {
		return err
	}
	event, loan, err := event.Await(c.ctx)
	defer loan.Release()
	c.memory.Trim(forMessage) // the loan has charged the rest
	if err == watch.ErrLater {
		return err
	} else if err != nil {
		return watchError(err)
	}
	defer c.setWriteDeadline(false)
	for more := true; more; identity = "" {
		message := watchResponse(&event, fragments)
		message.Identity, more = identity, message.More
		c.setWriteDeadline(true)
		if err := to.Send(message); err != nil {
			return err
		}
		event.Changes = event.Changes[len(message.Changes):]
	}
	return nil
}

// watch is Backend.Watch, counted in the statistics.
func (c *call) watch(ctx context.Context, r watch.Request) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) {
		c.host.Stats.Watchers.Add(1)
		defer c.host.Stats.Watchers.Add(-1)
		for event, err := range c.host.Watch(ctx, r) {
			if errors.Is(err, watch.ErrSlow) {
				c.host.Stats.SlowWatchers.Add(1)
			}
			if !yield(event, err) {
				return
			}
		}
	}
}

func (c *call) identity() (*backend.Query, error) {
	q := &backend.Query{Kind: backend.Identity}
	return q, c.ask(q)
}

// fragmentBytes limits a fragment, unless it has a single change.
const fragmentBytes = 1 << 20

// watchResponse returns the message for an event, or for its first fragment.
func watchResponse(event *watch.Event, fragment bool) *api.WatchResponse {
	message, size := &api.WatchResponse{Position: event.Position}, 0
	for i := range event.Changes {
		from := &event.Changes[i]
		bytes := itemOverhead + len(from.Key) + len(from.Value)
		if message.More = fragment && i > 0 && size+bytes > fragmentBytes; message.More {
			break
		}
		change := &api.Change{Kind: changeKinds[from.Kind]}
		if from.Kind != watch.Flush {
			change.Item = item(from.Key, from.Value, &store.Item{Flags: from.Flags, CAS: from.CAS, Expiry: from.Expiry})
		}
		message.Changes = append(message.Changes, change)
		size += bytes
	}
	return message
}

// watchError translates an error of Backend.Watch or Position.
func watchError(err error) error {
	reason := api.Reason_REASON_UNAVAILABLE
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return errInterrupted(err)
	case errors.Is(err, watch.ErrNoLog):
		return failure(api.Reason_REASON_NO_LOG, "the server runs with --cache, which has no log to watch")
	case errors.Is(err, watch.ErrCompacted):
		reason = api.Reason_REASON_COMPACTED
	case errors.Is(err, watch.ErrSlow):
		reason = api.Reason_REASON_SLOW_WATCHER
	}
	return failure(reason, "%v", err)
}
