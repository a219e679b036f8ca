package server

import (
	"sync"

	"weensydb/internal/backend"
	"weensydb/internal/base/placeholder"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// The reply to list ends with the backend's page that reaches one of these limits.
const (
	keyPageBytes        = 128 << 10 // as counted by Cursor.Size
	limitedKeyPageBytes = 1 << 20   // the same for a request with a limit
	maxExamined         = 1 << 21   // keys, while they are being sorted
)

// A keyPage answers list. It holds one page of the backend at a time.
type keyPage struct {
	basicActivity
	query    query
	answered bool   // query has a page that is not completely in the output
	next     int    // the index of the next item in that page
	value    []byte // the part of the last item's value that is not in the output
	waiting  bool   // the session executes a read of a held key, which has not succeeded yet

	limit, listed int // items
	room          int // bytes
	examined      int // keys
}

// keyPages keep the memory of their pages.
var keyPages = sync.Pool{New: func() any { return new(keyPage) }}

func newKeyPage(r *wire.Range) *keyPage {
	p := keyPages.Get().(*keyPage)
	p.limit, p.room = r.Limit, keyPageBytes
	if r.Limit > 0 {
		p.room = limitedKeyPageBytes
	}
	p.query.Kind = backend.Page
	c := &p.query.Cursor
	c.Prefix, c.After, c.Before, c.Reverse, c.KeysOnly = r.Prefix, r.After, r.Before, r.Reverse, r.KeysOnly
	c.Limit = r.Limit
	return p
}

func (p *keyPage) recycle() {
	*p = keyPage{query: query{Query: backend.Query{Cursor: store.Cursor{Page: p.query.Cursor.Page[:0]}}}}
	keyPages.Put(p)
}

func (p *keyPage) step(s *Session) {
	q, c := &p.query, &p.query.Cursor
	if p.waiting { // The error of that read has ended the reply.
		s.endActivity()
		return
	}
	if !p.answered {
		c.Limit, q.whole = max(0, p.limit-p.listed), p.listed == 0
		p.answered = q.ask(s)
		if !p.answered {
			return
		}
		s.workLeft -= q.Examined
		p.examined += q.Examined
	}
	if complete := p.putItems(&s.out, s.env.now()); !complete {
		return
	}
	clear(c.Page)
	if cap(c.Page) > 2*store.PageItems {
		c.Page = nil
	}
	p.answered, p.next = false, 0
	s.account.release(heldActivity)
	switch {
	case c.Done:
		s.line("END")
	case c.Held != "" && p.listed == 0: // A read of the key waits until its prepared transaction has ended.
		s.op, p.waiting = store.Request{Op: store.Peek, Key: []byte(c.Held)}, true
		s.execute()
		return
	case c.Held != "", p.room <= 0, p.limit > 0 && p.listed >= p.limit, p.examined >= maxExamined, s.leaving():
		s.out.buf = wire.AppendMore(s.out.buf, c.Passed())
	default:
		return
	}
	s.endActivity()
	p.recycle()
}

// putItems appends as much of the page as the output takes. It reports whether that is all, with room for another line.
func (p *keyPage) putItems(out *output, now int64) (complete bool) {
	c := &p.query.Cursor
	for out.takesLine() {
		if len(p.value) > 0 {
			if p.value = out.putPiece(p.value); len(p.value) == 0 {
				out.buf = append(out.buf, "\r\n"...)
			}
			continue
		}
		if p.next == len(c.Page) {
			return true
		}
		it := &c.Page[p.next]
		line := wire.Item{Flags: it.Flags, ValueLen: it.Length, CAS: it.CAS, TTL: ttl(it.Expiry, now)}
		isPlaceholder := placeholder.Is(it.Flags, it.Length, it.Won, it.Stale)
		out.buf = wire.AppendListed(out.buf, []byte(it.Key), &line, !c.KeysOnly, isPlaceholder)
		if p.value = it.Value; len(p.value) == 0 && !c.KeysOnly {
			out.buf = append(out.buf, "\r\n"...)
		}
		p.next++
		p.listed++
		p.room -= c.Size(it)
	}
	return false
}
