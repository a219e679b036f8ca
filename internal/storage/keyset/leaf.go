package keyset

import "weensydb/internal/base/sys/cpucache"

// maxKey is the longest key, in bytes. Two of them fit in a leaf, so a split always makes progress.
const maxKey = 250

// leafSize is a size class of Go's allocator, in bytes.
const leafSize = 512

// A leaf has entries in ascending order of their keys. The first entry shares nothing.
//
//	| bytes shared with the previous key, 1 | length of the rest, 1 | the rest |
type leaf struct {
	n int16 // bytes of entries
	b [leafSize - 2]byte
}

// entryHeader is the number of bytes before the rest of a key.
const entryHeader = 2

// next returns the offset of the entry after the one at an offset.
func (l *leaf) next(at int) int { return at + entryHeader + int(l.b[at+1]) }

// decode returns the key of an entry, and the offset of the next one. buf begins with the shared bytes.
func (l *leaf) decode(buf *[maxKey]byte, at int) (key []byte, next int) {
	shared := int(l.b[at])
	next = l.next(at)
	size := copy(buf[shared:], l.b[at+entryHeader:next])
	return buf[:shared+size], next
}

// restore copies to buf the bytes that the last of some entries shares. They are the leaf's first ones.
func (l *leaf) restore(buf *[maxKey]byte, entries []int16) {
	missing := int(l.b[entries[len(entries)-1]])
	for i := len(entries) - 2; missing > 0; i-- {
		at := int(entries[i])
		if shared := int(l.b[at]); shared < missing {
			copy(buf[shared:missing], l.b[at+entryHeader:])
			missing = shared
		}
	}
}

// prefetch begins to load all of l, whose entries can only be read one after the other.
func (l *leaf) prefetch() {
	const cacheLine = 64
	for at := 0; at < len(l.b); at += 3 * cacheLine {
		cpucache.Prefetch3(&l.b[at])
	}
}

// A match is the place of a key in a leaf.
type match struct {
	at     int // the offset of the first entry that is not below the key
	before int // the bytes that the key shares with the previous entry
	after  int // the bytes that it shares with the entry at the offset
	found  bool
}

func (l *leaf) seek(key string) match {
	at, before := 0, 0
	for ; at < int(l.n); at = l.next(at) {
		shared := int(l.b[at])
		if shared > before { // This entry differs from key where the previous one does.
			continue
		}
		if shared < before {
			return match{at, before, shared, false}
		}
		rest, want := l.b[at+entryHeader:l.next(at)], key[before:]
		n := Shared(borrow(rest), want)
		if n == len(want) || n < len(rest) && rest[n] > want[n] {
			return match{at, before, before + n, n == len(want) && n == len(rest)}
		}
		before += n
	}
	return match{at, before, 0, false}
}

// add reports false if there is no room for key.
func (l *leaf) add(key string) bool {
	m := l.seek(key)
	if m.found {
		return true
	}
	at, end := m.at, int(l.n)
	size := entryHeader + len(key) - m.before
	saved := 0 // by the next entry, which may share more with key than with its former predecessor
	if at < end {
		saved = m.after - int(l.b[at])
	}
	if end+size-saved > len(l.b) {
		return false
	}
	if at < end {
		rest := l.b[at+1] - byte(saved)
		copy(l.b[at+size+entryHeader:], l.b[at+entryHeader+saved:end])
		l.b[at+size], l.b[at+size+1] = byte(m.after), rest
	}
	l.b[at], l.b[at+1] = byte(m.before), byte(size-entryHeader)
	copy(l.b[at+entryHeader:], key[m.before:])
	l.n += int16(size - saved)
	return true
}

// remove reports whether the leaf had key.
func (l *leaf) remove(key string) bool {
	m := l.seek(key)
	if !m.found {
		return false
	}
	at, next := m.at, l.next(m.at)
	if next < int(l.n) && l.b[next] > l.b[at] { // The next entry takes over the bytes that it has shared.
		kept := l.b[next] - l.b[at]
		l.b[at+1] = kept + l.b[next+1]
		at += entryHeader + int(kept)
		next += entryHeader
	}
	l.n = int16(at + copy(l.b[at:], l.b[next:l.n]))
	return true
}

// split moves the second half of at least two entries to a new leaf. It returns that with its shortest lower bound.
func (l *leaf) split() (bound string, right *leaf) {
	var buf [maxKey]byte
	_, at := l.decode(&buf, 0)
	key, next := l.decode(&buf, at)
	for next <= int(l.n)/2 {
		at = next
		key, next = l.decode(&buf, at)
	}
	right = new(leaf)
	right.add(borrow(key))
	right.n += int16(copy(right.b[right.n:], l.b[next:l.n]))
	l.n = int16(at)
	return string(key[:l.b[at]+1]), right
}
