package server

import (
	"math"
	"strconv"
	"sync"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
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
		s.rows().end()
	case limit == 0:
		s.start(&dump{format: wire.Stats, left: math.MaxUint64})
	default:
		s.start(&dump{format: wire.Stats, left: limit})
	}
}

// keysPerSign is how many keys a search examines between two SCANNING lines. Without them, a
// client could not tell a search for a rare prefix from a server that hangs.
const keysPerSign = 1 << 16

// A dump lists items, a bucket at a time. It sees each item that exists throughout exactly once.
type dump struct {
	basicActivity
	format   wire.Op // the command: MetaDump, MGDump, ListKeys, or Stats for cachedump
	prefix   string
	left     uint64 // items that it may still list
	bucket   int    // the next one
	examined int
	order    uint64 // see backend.Query.Order
	tour     backend.Tour

	query     *query // in progress or answered, or nil
	answered  bool
	listed    int // entries of the answer that are in the output
	allowance int // see backend.Query
}

// scans are queries with the memory for a bucket.
var scans = sync.Pool{New: func() any { return &query{Query: backend.Query{Kind: backend.Scan}} }}

func (d *dump) step(s *Session) {
	if d.query == nil {
		d.query = d.newScan()
	}
	q := d.query
	if !d.answered {
		d.answered = q.ask(s)
		if !d.answered {
			return
		}
		s.workLeft -= q.Examined
	}
	entries := q.Entries[:min(uint64(len(q.Entries)), d.left)]
	w, now := s.rows(), s.env.now()
	for ; d.listed < len(entries); d.listed++ {
		if s.workLeft <= 0 || !s.out.takesLine() {
			return
		}
		s.workLeft--
		s.out.buf = d.appendLine(s.out.buf, w, &entries[d.listed], now)
	}
	signs := d.examined / keysPerSign
	d.advance(&q.Query, len(entries))
	d.query, d.answered, d.listed = nil, false, 0
	s.account.release(heldActivity)
	scans.Put(q)
	complete := d.bucket >= store.Buckets || d.left == 0
	switch {
	case complete && d.format == wire.MGDump:
		s.line("EN")
		s.endActivity()
	case complete:
		s.endListing()
	case d.format == wire.ListKeys && d.examined/keysPerSign > signs:
		s.line("SCANNING")
		s.out.flushing = true
	}
}

// isScanning reports whether s, which may be nil, is in a dump, or in a list that has found nothing yet.
func isScanning(s *Session) bool {
	if s == nil {
		return false
	}
	_, dumps := s.activity.(*dump)
	page, lists := s.activity.(*keyPage)
	return dumps || lists && page.listed == 0
}

// leave ends the session without a last line: a dump could delay the next leader for minutes.
func (*dump) leave(s *Session) {
	s.endActivity()
	s.sayNotLeader("")
}

// newScan returns the query for the next bucket.
func (d *dump) newScan() *query {
	q := scans.Get().(*query)
	q.Bucket = d.bucket
	q.Range.Prefix = d.prefix
	q.Lengths = d.format == wire.Stats
	q.Order = d.order
	q.Tour = d.tour
	q.Allowance = d.allowance
	q.Barrier = 0 // the pool is shared with other databases
	return q
}

// advance moves past the bucket of q, of which so many items were listed. After the last one, it
// continues with the next shard, if there is one.
func (d *dump) advance(q *backend.Query, listed int) {
	d.bucket = q.Bucket + 1
	d.left -= uint64(listed)
	d.examined += q.Examined
	d.order = q.Order
	d.tour = q.Tour
	d.allowance = q.Allowance
	if d.bucket < store.Buckets {
		return
	}
	anotherShard := d.tour.Next()
	if anotherShard {
		d.bucket, d.order = 0, 0
	}
}

// appendLine appends one item. Its size is the length of its value for cachedump, and the memory that
// it occupies otherwise.
func (d *dump) appendLine(to []byte, w rows, e *backend.Entry, now int64) []byte {
	switch d.format {
	case wire.MGDump:
		return wire.AppendMGDump(to, e.Key)
	case wire.ListKeys:
		return wire.AppendKey(to, e.Key, e.Size)
	}
	it := &e.Item
	expiry := int64(-1)
	if it.Expiry != store.Never {
		expiry = now/1000 + ttl(it.Expiry, now)
	}
	if d.format == wire.Stats {
		text := "[" + strconv.Itoa(e.Size) + " b; " + strconv.FormatInt(max(0, expiry), 10) + " s]"
		return w.append(to, "ITEM", escapeIfUnsafe(string(e.Key)), text)
	}
	item := wire.Item{Expiry: expiry, Accessed: it.LastAccess / 1000, Flags: it.Flags, CAS: it.CAS, Fetched: it.Fetched, Size: e.Size}
	return wire.AppendMetaDump(to, e.Key, &item)
}
