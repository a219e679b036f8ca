package server

import (
	"math"
	"strconv"
	"sync"

	"weensydb/internal/backend"
	"weensydb/store"
	"weensydb/wire"
)

// maxSlabClass is memcached's highest class number. All items here are in class 1.
const maxSlabClass = 63

// beginCacheDump answers "stats cachedump CLASS LIMIT". A limit of 0 means none.
func (s *Session) beginCacheDump() {
	s.req.NextKey()
	class, classErr := strconv.ParseUint(string(s.req.Key), 10, 32)
	complete := s.req.NextKey()
	limit, limitErr := strconv.ParseUint(string(s.req.Key), 10, 32)
	switch {
	case !complete:
		s.line("CLIENT_ERROR bad command line")
	case classErr != nil || limitErr != nil:
		s.line(wire.ErrFormat)
	case class > maxSlabClass:
		s.line("CLIENT_ERROR Illegal slab id")
	case class != 1:
		s.putEnd()
	case limit == 0:
		s.list = &dump{left: math.MaxUint64}
	default:
		s.list = &dump{left: limit}
	}
}

// keysPerSign is how many keys a search examines between two SCANNING lines. Without them, a
// client could not tell a search for a rare prefix from a server that hangs.
const keysPerSign = 1 << 16

// A dump lists items, a bucket at a time. It sees each item that exists throughout exactly once.
type dump struct {
	prefix   string
	left     uint64 // items that it may still list
	bucket   int    // the next one
	room     int    // bytes that this bucket was found to need, or 0
	examined int
	order    uint64 // see backend.Query.Order
	tour     backend.Tour
	query    *backend.Query // in progress, or nil
}

// scans are queries with the memory for a bucket, which a stalled dump must not keep.
var scans = sync.Pool{New: func() any { return &backend.Query{Kind: backend.Scan} }}

func (d *dump) step(s *Session) bool {
	if d.query == nil {
		if !s.require(d.room) {
			s.ending = !s.postpone() // a dump that is cut short must not look whole
			return false
		}
		d.query = scans.Get().(*backend.Query)
		d.query.Bucket, d.query.Range.Prefix, d.query.Lengths, d.query.Order = d.bucket, d.prefix, s.req.Op == wire.Stats, d.order
		d.query.Tour = d.tour
	}
	q := d.query
	if !s.ask(q) {
		return false
	}
	d.query = nil
	defer scans.Put(q)
	entries := q.Entries[:min(uint64(len(q.Entries)), d.left)]
	if d.room = s.putEntries(entries); d.room > 0 {
		return false // scan the bucket again when all of it fits
	}
	sign := s.req.Op == wire.ListKeys && d.examined/keysPerSign != (d.examined+q.Examined)/keysPerSign
	d.bucket, d.left, d.examined, d.order = q.Bucket+1, d.left-uint64(len(entries)), d.examined+q.Examined, q.Order
	if d.tour = q.Tour; d.bucket == store.Buckets && d.tour.Next() {
		d.bucket, d.order = 0, 0
	}
	switch {
	case d.bucket < store.Buckets && d.left > 0:
		if sign {
			s.line("SCANNING")
			s.flushing = true
		}
		return false
	case s.req.Op == wire.MGDump:
		s.line("EN")
	default:
		s.putEnd()
	}
	return true
}

// putEntries puts all entries into the output and returns 0, or none and returns the room they need.
func (s *Session) putEntries(entries []backend.Entry) int {
	var line []byte
	written, needed, now := 0, 0, s.env.now()
	for i := range entries {
		line = s.appendDumpLine(line[:0], entries[i].Key, &entries[i].Item, entries[i].Size, now)
		if written == needed && s.reserve(len(line)+rowOverhead) {
			s.out = append(s.out, line...)
			written += len(line)
		}
		needed += len(line)
	}
	if written == needed {
		return 0
	}
	s.out = s.out[:len(s.out)-written]
	return needed + replyRoom
}

// appendDumpLine appends one item. size is the length of its value for cachedump, and the
// memory that it occupies otherwise.
func (s *Session) appendDumpLine(to, key []byte, it *store.Item, size int, now int64) []byte {
	switch s.req.Op {
	case wire.MGDump:
		return wire.AppendMGDump(to, key)
	case wire.ListKeys:
		return wire.AppendKey(to, key, size)
	}
	expiry := int64(-1)
	if it.Expiry != store.Never {
		expiry = now/1000 + ttl(it.Expiry, now)
	}
	if s.req.Op == wire.Stats {
		text := "[" + strconv.Itoa(size) + " b; " + strconv.FormatInt(max(0, expiry), 10) + " s]"
		return s.appendRow(to, "ITEM", escapeIfUnsafe(string(key)), text)
	}
	w := wire.Item{Expiry: expiry, Accessed: it.LastAccess / 1000, Flags: it.Flags, CAS: it.CAS, Fetched: it.Fetched, Size: size}
	return wire.AppendMetaDump(to, key, &w)
}
