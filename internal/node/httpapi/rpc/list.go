package rpc

import (
	"encoding/binary"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/base/binread"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

const (
	maxListExamined = 1 << 24 // keys after which a call returns a short page, while the keys are being sorted
	maxListBytes    = 1 << 20 // of a page, unless it has one item
	itemOverhead    = 128     // bytes of memory for an item in a reply, without its key and value
)

// A listToken says where a listing continues. It begins with a zero byte, which a token of 0.7.0 does not.
type listToken struct {
	position, database uint64 // at which the listing began
	passed             string // see store.Cursor.Pass; empty if it has not advanced
}

func (t *listToken) String() string {
	b := binary.AppendUvarint([]byte{0}, t.position)
	b = binary.AppendUvarint(append(b, 0), t.database) // The zero makes a node of 0.7.0 ask for a new listing.
	return tokens.EncodeToString(append(b, t.passed...))
}

// resumeList parses a page token, or returns that of the first page.
func (c *call) resumeList(s string, database uint64) (t listToken, err error) {
	if s == "" {
		position, err := c.host.Position(c.ctx)
		if err != nil && !c.limits.Cache {
			return t, watchError(err)
		}
		return listToken{position: position, database: database}, nil
	}
	if old, ok := parseCountToken(s); ok && (old.order != 0 || old.tour.Done != 0) {
		return t, errOtherOrder()
	}
	b, err := tokens.DecodeString(s)
	r := binread.Reader{Rest: b}
	zero := r.Uvarint()
	t.position = r.Uvarint()
	zero |= r.Uvarint()
	t.database = r.Uvarint()
	t.passed = string(r.Rest)
	switch {
	case err != nil || r.Bad || zero != 0 || len(t.passed) > wire.MaxKeyLen:
		return t, errToken()
	case t.database != database && !c.limits.Cache:
		return t, failure(api.Reason_REASON_COMPACTED, "the page token is from another database: start the listing again")
	}
	return t, nil
}

func serveList(c *call, m *api.ListRequest) (*api.ListResponse, error) {
	if err := c.checkKeyPrefix(m.Prefix); err != nil {
		return nil, err
	}
	if max(len(m.After), len(m.Before)) > wire.MaxKeyLen {
		return nil, errInvalid("after and before must have at most %d bytes", wire.MaxKeyLen)
	}
	c.unobserve()
	id, err := c.identity()
	if err != nil {
		return nil, err
	}
	token, err := c.resumeList(m.PageToken, id.Database)
	if err != nil {
		return nil, err
	}
	q := &backend.Query{Kind: backend.Page, Cursor: store.Cursor{
		Prefix: string(m.Prefix), After: string(m.After), Before: string(m.Before),
		Reverse: m.Reverse, KeysOnly: m.KeysOnly,
	}}
	if token.passed != "" {
		q.Cursor.Pass(token.passed)
	}
	reply := &api.ListResponse{Position: token.position, Identity: wire.FormatIdentity(id.Database)}
	barrier, err := c.listPage(q, pageSize(m.PageSize), reply)
	if err != nil {
		return nil, err
	}
	if q.Cursor.Done {
		reply.Progress = 1
	} else {
		token.passed = q.Cursor.Passed()
		reply.NextPageToken = token.String()
	}
	return reply, c.await(barrier)
}

// checkKeyPrefix is checkPrefix for a call that reveals keys.
func (c *call) checkKeyPrefix(prefix []byte) error {
	if err := c.checkEnabled(wire.ListKeys); err != nil {
		return err
	}
	return c.checkPrefix(prefix)
}

// listPage adds up to n items to reply, and moves the cursor of q past them. It returns the barrier of what it has
// seen.
func (c *call) listPage(q *backend.Query, n int, reply *api.ListResponse) (barrier uint64, err error) {
	cursor, bytes := &q.Cursor, 0
	for examined := 0; examined < maxListExamined && len(reply.Items) < n && !cursor.Done; examined += q.Examined {
		cursor.Limit = n - len(reply.Items)
		if err := c.ask(q); err != nil {
			return 0, err
		}
		barrier = max(barrier, q.Barrier)
		for i := range cursor.Page {
			it := &cursor.Page[i]
			size := itemOverhead + len(it.Key) + len(it.Value)
			if bytes += size; len(reply.Items) > 0 && bytes > maxListBytes {
				cursor.Pass(string(reply.Items[len(reply.Items)-1].Key))
				return barrier, nil
			}
			if err := c.reserve(replyCopies * size); err != nil {
				return 0, err
			}
			reply.Items = append(reply.Items, item([]byte(it.Key), it.Value, &it.Item))
			reply.Items[len(reply.Items)-1].Size = uint32(it.Length)
		}
		if cursor.Held == "" {
			continue
		}
		if len(reply.Items) > 0 {
			break
		}
		// A read of the key waits until the prepared transaction has ended.
		peek := store.Request{Op: store.Peek, Key: []byte(cursor.Held)}
		res, err := c.execute(peek)
		if err != nil {
			return 0, err
		}
		if res.Status == store.TimedOut {
			return 0, statusError(&peek, &res.Outcome)
		}
	}
	return barrier, nil
}
