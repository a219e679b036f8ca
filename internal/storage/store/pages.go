package store

import (
	"bytes"
	"encoding/binary"
	"slices"

	"weensydb/internal/storage/arena"
)

// An Arena is an arena.Arena whose pages hold items and indexes. Several Tables may share one.
type Arena struct{ arena.Arena }

// NewArena returns an Arena of limit bytes; see arena.Arena.Init.
func NewArena(limit, reserve int64) *Arena {
	a := new(Arena)
	a.Init(limit, reserve, rankArena)
	return a
}

// PageSize is the size of a page, in bytes.
const PageSize = arena.PageSize

type (
	page   = arena.Page
	pageID = arena.PageID
)

// A page of a chain begins with a header; the rest is items. An item's value may
// go on in the next page, behind its header.
//
//	 0  next    4   the page behind this one in its chain, or 0
//	 4  prev    4
//	 8  live    2   bytes of live items in this page
//	10  first   2   where the first item begins that begins here, or 0
//	12  chain   1   which of its stripe's chains it is in
//	13  level   1   how full it is, in sixteenths, if it is listed; see sparse.go
//	14  pins    2   see pin.go
//	16  after   4   its neighbours in the list of that level
//	20  before  4
const (
	pageNext   = 0
	pagePrev   = 4
	pageLive   = 8
	pageFirst  = 10
	pageChain  = 12
	pageLevel  = 13
	pagePins   = 14
	pageAfter  = 16
	pageBefore = 20

	pageHeader = 24
	pageRoom   = PageSize - pageHeader
)

func (a *Arena) nextOf(id pageID) pageID {
	return pageID(binary.LittleEndian.Uint32(a.At(id)[pageNext:]))
}
func (a *Arena) prevOf(id pageID) pageID {
	return pageID(binary.LittleEndian.Uint32(a.At(id)[pagePrev:]))
}
func (a *Arena) setNext(id, next pageID) {
	binary.LittleEndian.PutUint32(a.At(id)[pageNext:], uint32(next))
}
func (a *Arena) setPrev(id, prev pageID) {
	binary.LittleEndian.PutUint32(a.At(id)[pagePrev:], uint32(prev))
}
func (a *Arena) link(id pageID, field int) pageID {
	return pageID(binary.LittleEndian.Uint32(a.At(id)[field:]))
}
func (a *Arena) setLink(id pageID, field int, to pageID) {
	binary.LittleEndian.PutUint32(a.At(id)[field:], uint32(to))
}
func (a *Arena) liveOf(id pageID) int {
	return int(binary.LittleEndian.Uint16(a.At(id)[pageLive:]))
}
func (a *Arena) addLive(id pageID, n int) int {
	n += a.liveOf(id)
	binary.LittleEndian.PutUint16(a.At(id)[pageLive:], uint16(n))
	return n
}
func (a *Arena) firstOf(id pageID) int {
	return int(binary.LittleEndian.Uint16(a.At(id)[pageFirst:]))
}
func (a *Arena) setFirst(id pageID, off int) {
	binary.LittleEndian.PutUint16(a.At(id)[pageFirst:], uint16(off))
}

// A blob is n bytes from an offset of a page on, over as many pages as it takes.
type blob struct {
	page  pageID
	onSSD bool // the n bytes are on the SSD, and the page has their stub; see Table.resolve
	off   int
	n     int
}

// part takes the next piece, which lies in one page, from b. That is b.page then.
func (a *Arena) part(b *blob) []byte {
	if b.off == PageSize {
		b.page, b.off = a.nextOf(b.page), pageHeader
	}
	at, k := b.off, min(b.n, PageSize-b.off)
	b.off += k
	b.n -= k
	return a.At(b.page)[at : at+k]
}

// parts calls f for each piece of b in turn, until it returns false.
func (a *Arena) parts(b blob, f func(part []byte) bool) {
	for b.n > 0 && f(a.part(&b)) {
	}
}

// appendBlob appends the bytes of b to dst.
func (a *Arena) appendBlob(dst []byte, b blob) []byte {
	if b.off+b.n <= PageSize { // most are in one piece
		return append(dst, a.At(b.page)[b.off:b.off+b.n]...)
	}
	dst = slices.Grow(dst, b.n)
	a.parts(b, func(part []byte) bool {
		dst = append(dst, part...)
		return true
	})
	return dst
}

// append appends the bytes of p to dst.
func (a *Arena) append(dst []byte, p piece) []byte {
	if p.bytes != nil || p.blob.n == 0 {
		return append(dst, p.bytes...)
	}
	return a.appendBlob(dst, p.blob)
}

// overwrite copies from, which has the length of b, to b.
func (a *Arena) overwrite(b blob, from []byte) {
	for b.n > 0 {
		from = from[copy(a.part(&b), from):]
	}
}

// equal reports whether p holds want.
func (a *Arena) equal(p piece, want []byte) bool {
	if p.len() != len(want) {
		return false
	}
	if p.bytes != nil {
		return bytes.Equal(p.bytes, want)
	}
	same := true
	a.parts(p.blob, func(part []byte) bool {
		same = bytes.Equal(part, want[:len(part)])
		want = want[len(part):]
		return same
	})
	return same
}
