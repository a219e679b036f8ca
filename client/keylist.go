package client

import (
	"cmp"
	"context"
	"strings"

	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// A keyList is the keys of the server that begin with prefix, as they come.
type keyList struct {
	prefix string
	cancel context.CancelFunc
	pages  chan []string // as many keys as are fetched at once
	err    error         // why there are no more, once pages is closed; nil: that were all

	// The receiver's.
	page []string // to be put
	room int      // bytes of items that it still has

	// seen are the keys taken so far, which a listing at the next leader skips. It is nil with
	// one address. final is set once a key was taken that it does not hold.
	seen  map[string]bool
	final bool
}

const (
	maxPages  = 4000     // that wait for the reader
	pageKeys  = 100      // at most
	pageBytes = 64 << 10 // of their items, unless one has more

	maxSeen = maxPages * pageKeys
)

// listKeys asks for the keys. The list is to be closed.
func (cl *Client) listKeys(ctx context.Context, prefix string) *keyList {
	listing, cancel := context.WithCancel(ctx)
	l := &keyList{prefix: prefix, cancel: cancel, pages: make(chan []string, maxPages), room: pageBytes}
	go func() {
		defer close(l.pages)
		defer context.AfterFunc(cl.life, cancel)()
		if cl.leader.IsList() {
			l.seen = map[string]bool{}
		}
		var broken error // after keys that a new listing would repeat
		l.err = cl.acrossFailover(listing, func() error {
			err := l.receive(listing, cl)
			if l.final {
				broken, err = err, nil
			}
			return err
		})
		l.err = cmp.Or(l.err, broken)
		switch {
		case l.err == nil:
		case ctx.Err() != nil:
			l.err = ctx.Err()
		case cl.life.Err() != nil:
			l.err = ErrClosed
		}
	}()
	return l
}

// close ends the listing, and returns when it has.
func (l *keyList) close() {
	l.cancel()
	for range l.pages {
	}
}

// receive takes the list from one connection.
func (l *keyList) receive(ctx context.Context, cl *Client) error {
	request := func(n *conn) []byte { return n.KeysRequest(l.prefix) }
	lines := 0
	return cl.askAside(ctx, request, func(r *wire.Reply) (last bool, _ error) {
		switch lines++; {
		case r.Kind == wire.ReplyOK && lines > 1: // it only begins a dump
			return false, wire.ErrReply
		case r.Kind == wire.ReplyOK, r.Kind == wire.ReplyScanning:
			return false, nil
		case r.Kind == wire.ReplyKey, r.Kind == wire.ReplyDumped:
			return false, l.add(ctx, r)
		case r.Kind == wire.ReplyEnd:
			return true, l.put(ctx)
		}
		return false, refusal(string(r.Line))
	})
}

// add takes a key from a line of the list.
func (l *keyList) add(ctx context.Context, r *wire.Reply) error {
	key, size, err := textconn.ListedKey(r)
	if err != nil || !strings.HasPrefix(key, l.prefix) || l.seen[key] {
		return err
	}
	if l.seen != nil && len(l.seen) < maxSeen {
		l.seen[key] = true
	} else {
		l.final = true
	}
	l.page = append(l.page, key)
	if l.room -= size; l.room > 0 && len(l.page) < pageKeys {
		return nil
	}
	return l.put(ctx)
}

// put hands the page to the reader.
func (l *keyList) put(ctx context.Context) error {
	if len(l.page) == 0 {
		return nil
	}
	select {
	case l.pages <- l.page:
		l.page, l.room = nil, pageBytes
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
