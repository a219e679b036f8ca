package rpc

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"strings"
	"unicode"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/base/binread"
	"weensydb/internal/storage/store"
)

const (
	maxBranches   = 1000    // in a page
	maxExamined   = 1 << 16 // keys after which a page scans no further bucket
	maxDelimiters = 8
)

// A countToken says where CountKeys continues: at a bucket, in one order of a shard.
type countToken struct {
	order, bucket uint64
	tour          backend.Tour // it follows a dot, unless it is zero
}

func (t *countToken) String() string {
	b := append(binary.AppendUvarint(nil, t.order), 0) // The zero is for nodes of 0.7.0.
	s := tokens.EncodeToString(binary.AppendUvarint(b, t.bucket))
	if t.tour != (backend.Tour{}) {
		b = binary.AppendUvarint(nil, t.tour.Moved)
		s += "." + tokens.EncodeToString(binary.AppendUvarint(b, uint64(t.tour.Done)))
	}
	return s
}

func parseCountToken(s string) (t countToken, ok bool) {
	s, tour, sharded := strings.Cut(s, ".")
	if sharded {
		b, err := tokens.DecodeString(tour)
		r := binread.Reader{Rest: b}
		t.tour.Moved = r.Uvarint()
		t.tour.Done = int(min(r.Uvarint(), math.MaxInt16))
		if err != nil || r.Bad || r.More() {
			return t, false
		}
	}
	b, err := tokens.DecodeString(s)
	r := binread.Reader{Rest: b}
	t.order = r.Uvarint()
	r.Uvarint()
	t.bucket = r.Uvarint()
	return t, err == nil && !r.Bad
}

func errOtherOrder() error {
	return failure(api.Reason_REASON_COMPACTED, "the page token is from before a restart or a change of leader: start the listing again")
}

func serveCountKeys(c *call, m *api.CountKeysRequest) (*api.CountKeysResponse, error) {
	if err := c.checkKeyPrefix(m.Prefix); err != nil {
		return nil, err
	}
	c.unobserve()
	if len(m.Delimiters) > maxDelimiters || strings.ContainsFunc(m.Delimiters, func(r rune) bool { return r > unicode.MaxASCII }) {
		return nil, errInvalid("delimiters must be at most %d ASCII characters", maxDelimiters)
	}
	token, ok := parseCountToken(m.PageToken)
	switch {
	case m.PageToken == "":
	case !ok || token.bucket >= store.Buckets:
		return nil, errToken()
	case token.order == 0 && token.tour.Done == 0: // the backend checks any other
		return nil, errOtherOrder()
	}
	reply := &api.CountKeysResponse{Leaves: new(api.KeyCount), Overflow: new(api.KeyCount)}
	t := &tally{prefix: string(m.Prefix), delimiters: cmp.Or(m.Delimiters, ":/"), reply: reply, branches: map[string]*api.KeyCount{}}
	barrier, err := c.countPage(t, &token)
	if err != nil {
		return nil, err
	}
	shardsDone := float64(token.tour.Done) + float64(token.bucket)/store.Buckets
	reply.Progress = shardsDone / float64(max(token.tour.Shards, 1))
	if token.bucket < store.Buckets {
		reply.NextPageToken = token.String()
	}
	return reply, c.await(barrier)
}

// countPage adds buckets of one shard to t, and advances token.
// It returns the barrier of what it has seen.
func (c *call) countPage(t *tally, token *countToken) (barrier uint64, err error) {
	q := &backend.Query{Kind: backend.Scan, Bucket: int(token.bucket), Order: token.order, Tour: token.tour}
	q.Range.Prefix = t.prefix
	for examined, reserved := 0, 0; q.Bucket < store.Buckets && examined < maxExamined; q.Bucket++ {
		if err := c.ask(q); err != nil {
			return 0, err
		}
		barrier, examined = max(barrier, q.Barrier), examined+q.Examined
		scanned := 0 // bytes of the entries, whose memory the next bucket reuses
		for _, e := range q.Entries {
			count := t.countOf(e.Key)
			count.Keys++
			count.Bytes += uint64(e.Size)
			scanned += itemOverhead + len(e.Key)
		}
		if needed := scanned + replyCopies*t.size; needed > reserved {
			if err := c.reserve(needed - reserved); err != nil {
				return 0, err
			}
			reserved = needed
		}
	}
	token.bucket, token.order, token.tour = uint64(q.Bucket), q.Order, q.Tour
	if token.bucket == store.Buckets && token.tour.Next() {
		token.bucket, token.order = 0, 0
	}
	return barrier, nil
}

// A tally groups the keys of a page.
type tally struct {
	prefix, delimiters string
	reply              *api.CountKeysResponse
	branches           map[string]*api.KeyCount // those of reply, by prefix
	size               int                      // of the branches, in bytes
}

// countOf returns the count that key belongs to, and adds a branch if necessary.
func (t *tally) countOf(key []byte) *api.KeyCount {
	end := bytes.IndexAny(key[len(t.prefix):], t.delimiters)
	if end < 0 {
		return t.reply.Leaves
	}
	prefix := key[:len(t.prefix)+end+1]
	if count := t.branches[string(prefix)]; count != nil {
		return count
	}
	if len(t.branches) == maxBranches {
		return t.reply.Overflow
	}
	count := new(api.KeyCount)
	t.branches[string(prefix)] = count
	t.reply.Branches = append(t.reply.Branches, &api.Branch{Prefix: bytes.Clone(prefix), Count: count})
	t.size += itemOverhead + len(prefix)
	return count
}
