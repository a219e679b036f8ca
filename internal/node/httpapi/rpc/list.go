package rpc

import (
	"encoding/binary"
	"math"
	"strings"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/base/binread"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

const (
	maxListSteps = 1024    // of a Cursor in one call; each examines about 256 keys
	maxListBytes = 1 << 20 // of a page, unless it has one item
	itemOverhead = 128     // bytes of memory for an item in a reply, without its key and value
)

// A listToken says where a listing continues: at a place of the Table's order, after a key. It
// never holds a key that the caller has not seen.
type listToken struct {
	order, position uint64
	place           uint32
	after           string
	tour            backend.Tour // it follows a dot, unless it is zero
}

func (t *listToken) String() string {
	b := binary.AppendUvarint(binary.AppendUvarint(nil, t.order), t.position)
	s := tokens.EncodeToString(append(binary.AppendUvarint(b, uint64(t.place)), t.after...))
	if t.tour != (backend.Tour{}) {
		s += "." + tokens.EncodeToString(binary.AppendUvarint(binary.AppendUvarint(nil, t.tour.Moved), uint64(t.tour.Done)))
	}
	return s
}

func parseListToken(s string) (t listToken, ok bool) {
	s, tour, sharded := strings.Cut(s, ".")
	if sharded {
		b, err := tokens.DecodeString(tour)
		r := binread.Reader{Rest: b}
		if t.tour.Moved, t.tour.Done = r.Uvarint(), int(min(r.Uvarint(), math.MaxInt16)); err != nil || r.Bad || r.More() {
			return t, false
		}
	}
	b, err := tokens.DecodeString(s)
	r := binread.Reader{Rest: b}
	t.order, t.position = r.Uvarint(), r.Uvarint()
	place := r.Uvarint()
	t.place, t.after = uint32(place), string(r.Rest)
	return t, err == nil && !r.Bad && place < store.EndPlace && len(t.after) <= wire.MaxKeyLen
}

func serveList(c *call, m *api.ListRequest) (*api.ListResponse, error) {
	if err := c.checkKeyPrefix(m.Prefix); err != nil {
		return nil, err
	}
	c.unobserve()
	id, err := c.identity()
	if err != nil {
		return nil, err
	}
	token, err := c.resumeList(m.PageToken)
	if err != nil {
		return nil, err
	}
	reply := &api.ListResponse{Position: token.position, Identity: wire.FormatIdentity(id.Database)}
	barrier, err := c.listPage(m, &token, reply)
	if err != nil {
		return nil, err
	}
	reply.Progress = (float64(token.tour.Done) + float64(token.place)/store.EndPlace) / float64(max(token.tour.Shards, 1))
	if token.place < store.EndPlace {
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

// resumeList parses a page token, or returns that of the first page.
func (c *call) resumeList(s string) (listToken, error) {
	if s == "" {
		position, err := c.host.Position(c.ctx)
		if err != nil && !c.limits.Cache {
			return listToken{}, watchError(err)
		}
		return listToken{position: position}, nil
	}
	token, ok := parseListToken(s)
	switch {
	case !ok:
		return token, errToken()
	case token.order == 0 && token.tour.Done == 0: // the backend checks any other
		return token, errOtherOrder()
	}
	return token, nil
}

func errOtherOrder() error {
	return failure(api.Reason_REASON_COMPACTED, "the page token is from before a restart or a change of leader: start the listing again")
}

// listPage adds items to reply and advances token. It returns the barrier of what it has seen.
func (c *call) listPage(m *api.ListRequest, token *listToken, reply *api.ListResponse) (barrier uint64, err error) {
	q := &backend.Query{Kind: backend.Page, Order: token.order, Tour: token.tour, Cursor: store.Cursor{Prefix: string(m.Prefix), KeysOnly: m.KeysOnly}}
	cursor := &q.Cursor
	cursor.Seek(token.place)
	bytes := 0
	for range maxListSteps {
		if err := c.ask(q); err != nil || !q.More {
			return barrier, err
		}
		barrier, token.order, token.tour = max(barrier, q.Barrier), q.Order, q.Tour
		for i := range cursor.Page {
			it := &cursor.Page[i]
			if it.Place == token.place && it.Key <= token.after {
				continue
			}
			size := itemOverhead + len(it.Key) + len(it.Value)
			if bytes += size; len(reply.Items) == pageSize(m.PageSize) || len(reply.Items) > 0 && bytes > maxListBytes {
				return barrier, nil
			}
			if err := c.reserve(replyCopies * size); err != nil {
				return 0, err
			}
			reply.Items = append(reply.Items, item([]byte(it.Key), it.Value, &it.Item))
			reply.Items[len(reply.Items)-1].Size = uint32(it.Length)
			token.place, token.after = it.Place, it.Key
		}
		if cursor.Place() != token.place {
			token.place, token.after = cursor.Place(), ""
		}
		if token.place == store.EndPlace && token.tour.Next() {
			token.order, token.place, q.Order, q.Tour = 0, 0, 0, token.tour
			cursor.Seek(0)
		}
		if cursor.Holder == nil {
			continue
		}
		if len(reply.Items) > 0 {
			break
		}
		// A read of any of its keys waits until the prepared transaction has ended.
		peek := store.Request{Op: store.Peek, Key: []byte(cursor.Holder.Keys[0])}
		res, err := c.execute(peek)
		if err != nil {
			return 0, err
		}
		if res.Status == store.TimedOut {
			return 0, statusError(&peek, res.Status)
		}
	}
	return barrier, nil
}
