package client

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// The limits of the items that listDump fetches at once, unless one is larger.
const batchKeys, batchBytes = 100, 64 << 10

// listDump lists from a server that lacks the command list.
func (l *lister) listDump(ctx context.Context) error {
	sizes, err := l.client.dumpKeys(ctx, &l.rest)
	keys := slices.Collect(maps.Keys(sizes))
	l.rest.Sort(keys)
	for err == nil && len(keys) > 0 && !l.done {
		n := 0
		for room := batchBytes; room > 0 && n < min(len(keys), batchKeys); n++ {
			room -= sizes[keys[n]]
		}
		var items []Item
		if items, err = l.client.peekAll(ctx, keys[:n], l.rest.KeysOnly); err == nil {
			err = l.deliver(ctx, l.count(items))
		}
		keys = keys[n:]
	}
	return err
}

// dumpKeys returns the keys in r, with the sizes of their items.
func (cl *Client) dumpKeys(ctx context.Context, r *wire.Range) (map[string]int, error) {
	dumping, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(cl.life, cancel)()
	sizes, lines := map[string]int{}, 0
	accept := func(line *wire.Reply) (last bool, _ error) {
		switch lines++; line.Kind {
		case wire.ReplyOK:
			if lines > 1 { // It only begins a dump.
				return false, wire.ErrReply
			}
		case wire.ReplyKey, wire.ReplyDumped:
			key, size, err := textconn.ListedKey(line)
			if r.Has(key) {
				sizes[key] = size
			}
			return false, err
		case wire.ReplyScanning, wire.ReplyEnd:
		default:
			return false, refusal(string(line.Line))
		}
		return line.Kind == wire.ReplyEnd, nil
	}
	err := cl.acrossFailover(dumping, func() error {
		lines = 0
		return cl.askAside(dumping, func(n *conn) []byte { return n.KeysRequest(r.Prefix) }, accept)
	})
	if err != nil {
		return nil, cmp.Or(cl.check(ctx, nil), err)
	}
	return sizes, nil
}

// peekAll returns the items of keys, which may be any that a server has.
func (cl *Client) peekAll(ctx context.Context, keys []string, keysOnly bool) (items []Item, err error) {
	c := cl.newCall(wire.MetaGet, wire.ReplyMetaValue)
	defer c.release()
	c.replies = len(keys)
	for _, key := range keys {
		c.request = protocol.AppendPeek(c.request, key)
	}
	if err := cl.do(ctx, c, nil); err != nil {
		return nil, err
	}
	err = c.eachItem(keys, false, func(item Item) {
		if keysOnly {
			item.Value = nil
		}
		items = append(items, item)
	})
	return items, err
}
