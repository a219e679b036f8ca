package client

import (
	"errors"
	"net"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

const (
	// watchRoom is how much a watch reads at once, in bytes. A program may have thousands.
	watchRoom = 8 << 10

	// usualChanges is how many changes of an event are allocated before they have arrived.
	usualChanges = 16

	// Limits of one event, far above those of a transaction.
	maxEventChanges = 1 << 16
	maxEventBytes   = 1 << 32
)

var errWatchStopped = errors.New("the server has ended the watch")

// stopReceiving ends a connection, but on Linux leaves the data that has arrived readable. A server that has restarted
// may no longer have those events in its log.
func stopReceiving(socket net.Conn) {
	halves, ok := socket.(interface {
		CloseRead() error
		CloseWrite() error
	})
	if !ok {
		socket.Close()
		return
	}
	halves.CloseWrite()
	halves.CloseRead()
	socket.SetReadDeadline(time.Now()) // not every system wakes a waiting read
}

// openWatch sends a watch request, and returns the starting position.
func (n *conn) openWatch(request []byte) (uint64, error) {
	var r wire.Reply
	switch err := n.Ask(request, &r); {
	case err != nil:
		return 0, err
	case r.Kind == wire.ReplyWatching:
		return r.ID, nil
	case string(r.Line) == wire.ErrUnknown:
		return 0, errors.New("the server does not support watch")
	case string(r.Line) == wire.ErrOutcome:
		return 0, handshake.ErrDeposed
	}
	return 0, unexpected(&r)
}

// nextEvent reads a complete event, which must follow the position after.
func (n *conn) nextEvent(after uint64) (Event, error) {
	var r wire.Reply
	switch err := n.Next(&r); {
	case err != nil:
		return Event{}, err
	case r.Kind == wire.ReplyStopped:
		return Event{}, errWatchStopped // if the reason lasts, the next connection is told
	case r.Kind == wire.ReplyProgress && r.ID >= after:
		return Event{Position: r.ID}, nil
	case r.Kind != wire.ReplyEvent || r.ID <= after || r.Number > maxEventChanges:
		return Event{}, unexpected(&r)
	}
	event, size := Event{Position: r.ID, Changes: make([]Change, 0, min(r.Number, usualChanges))}, int64(0)
	for left := r.Number; left > 0; left-- {
		n.MaxValue = int(min(maxItemSize, maxEventBytes-size))
		if err := n.Next(&r); err != nil {
			return Event{}, err
		}
		if string(r.Key) != n.watchedKey {
			n.watchedKey = string(r.Key)
		}
		event.Changes = append(event.Changes, Change{})
		change := &event.Changes[len(event.Changes)-1]
		change.Item.Key = n.watchedKey
		switch r.Kind {
		case wire.ReplyPut:
			change.Kind, change.Item.Value, change.Item.Flags, change.Item.CAS = Stored, r.KeepData(), r.Flags, r.CAS
			if r.TTL != 0 {
				change.Item.Expiry = time.UnixMilli(r.TTL)
			}
		case wire.ReplyDelete:
			change.Kind = Deleted
		case wire.ReplyFlush:
			change.Kind = Flushed
		default:
			return Event{}, unexpected(&r)
		}
		size += int64(len(r.Data))
	}
	n.MaxValue = 0
	return event, nil
}

// unexpected is the error for a reply that has no place in a watch.
func unexpected(r *wire.Reply) error {
	if isError(r) {
		return refusal(string(r.Line))
	}
	return wire.ErrReply
}
