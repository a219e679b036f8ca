package keyset

import "encoding/binary"

// A Span is the keys from Low up to, but not including, High.
type Span struct{ Low, High string }

// Has reports whether key is in s.
func (s *Span) Has(key []byte) bool { return string(key) >= s.Low && string(key) < s.High }

// A Filter is a Span for a scan, which rejects most keys. It does so with one branch, and from their first bytes.
type Filter struct {
	span       Span
	prefix     string // of both bounds
	low, width uint64 // of the heads that follow the prefix
}

// Filter returns the Filter of a Span that is not empty.
func (s Span) Filter() Filter {
	n := Shared(s.Low, s.High)
	low := head(s.Low[n:])
	return Filter{s, s.Low[:n], low, head(s.High[n:]) - low}
}

// Reach returns how many bytes of a key Has usually reads.
func (f *Filter) Reach() int { return len(f.prefix) + 8 }

// Has is Span.Has. It may read beyond the length of key, within its capacity.
func (f *Filter) Has(key []byte) bool {
	n := len(f.prefix)
	if len(key) >= n && cap(key) >= n+8 {
		beyond := ^uint64(0) >> (8 * uint(len(key)-n))
		h := binary.BigEndian.Uint64(key[n:n+8]) &^ beyond
		if h-f.low > f.width || string(key[:n]) != f.prefix {
			return false
		}
	}
	return f.span.Has(key)
}
