package server

import (
	"encoding/binary"
	"math/bits"

	"weensydb/internal/backend"
	"weensydb/internal/base/stamp"
	"weensydb/internal/wire"
)

// maxPrefetch is how many keys are prefetched together.
const maxPrefetch = 32

// A keyBatch collects the keys of requests that have arrived but are not parsed yet. They are only
// hints: a key that is missed or misread costs time, and changes no result.
type keyBatch struct {
	n    int
	keys [maxPrefetch][]byte
}

// A prefetcher loads the items of a session's next requests into the processor's cache.
type prefetcher struct {
	batch *keyBatch // allocated for the first pipeline or multi-get
	left  int       // prefetched keys that are still to be executed or queued
}

// advance is called with the key of each request, in order.
func (p *prefetcher) advance(s *Session, key []byte) {
	if len(key) > 0 {
		p.left--
		if p.left < 0 {
			p.refill(s, key)
		}
	}
}

// refill prefetches key together with the keys that follow it in the input.
func (p *prefetcher) refill(s *Session, key []byte) {
	alone := len(s.req.Keys) == 0 && s.in.size() == 0
	remote := s.env.router != nil && !s.routing.direct
	if alone || remote {
		return
	}
	if p.batch == nil {
		p.batch = new(keyBatch)
	}
	b := p.batch
	b.add(key)
	if s.req.Op == wire.Get {
		b.addWords(s.req.Keys)
	}
	requests := b.addRequests(s.parser.Dialect, s.in.rest())
	p.left = max(b.n-1, requests/2) // lines without keys must not be scanned again for every key
	b.flush(s.env.Backend)
}

// flush prefetches the keys and empties b. A single key gains nothing.
func (b *keyBatch) flush(p backend.Backend) {
	if b.n > 1 {
		p.Prefetch(b.keys[:b.n])
	}
	clear(b.keys[:b.n])
	b.n = 0
}

func (b *keyBatch) add(key []byte) {
	b.keys[b.n] = key
	b.n++
}

func (b *keyBatch) full() bool { return b.n == maxPrefetch }

// addWords adds the words of line, which are separated by single spaces, and returns the rest.
func (b *keyBatch) addWords(line []byte) []byte {
	for len(line) > 1 && line[0] == ' ' && !b.full() {
		var key []byte
		if key, line = cutWord(line[1:]); len(key) == 0 {
			break
		}
		b.add(key)
	}
	return line
}

// addRequests adds the keys of the common requests at the start of in. It stops at any other,
// and returns how many it has looked at. The time for each is bounded.
func (b *keyBatch) addRequests(d wire.Dialect, in []byte) (n int) {
	for ; len(in) > 0 && !b.full() && n < 2*maxPrefetch; n++ {
		if d == wire.Binary {
			in = b.addPacket(in)
		} else {
			in = b.addLine(d, in)
		}
	}
	return n
}

// addFirst adds the key of the first request in in. If there are more, their session prefetches them.
func (b *keyBatch) addFirst(d wire.Dialect, in []byte) {
	if d == wire.Binary {
		b.addPacket(in)
		return
	}
	_, rest := cutWord(skipStamp(in))
	if key, _ := cutWord(skip(rest, 1)); len(key) > 0 {
		b.add(key)
	}
}

// addPacket adds the key of a binary request, and returns the input that follows the request.
func (b *keyBatch) addPacket(in []byte) []byte {
	const header = 24
	in = skipStamp(in)
	if len(in) < header {
		return nil
	}
	begin := header + int(in[4])
	end := begin + int(binary.BigEndian.Uint16(in[2:]))
	if begin == end || end > len(in) {
		return nil
	}
	b.add(in[begin:end])
	return skip(in[header:], uint64(binary.BigEndian.Uint32(in[8:])))
}

// addLine adds the keys of a text request, and returns the input that follows the request.
func (b *keyBatch) addLine(d wire.Dialect, in []byte) []byte {
	command, rest := cutWord(skipStamp(in))
	lengthWord := 0 // which word after the key is the length of the value
	switch string(command) {
	case "get", "gets":
		return skipLine(b.addWords(rest))
	case "begin", "commit":
		return skipLine(rest)
	case "mg", "md", "ma", "delete", "incr", "decr", "touch":
	case "ms":
		lengthWord = 1
	case "set", "add", "replace", "append", "prepend":
		if lengthWord = 3; d == wire.Weensy {
			lengthWord = 1
		}
	default:
		return nil
	}
	word, rest := cutWord(skip(rest, 1))
	if b.add(word); lengthWord == 0 {
		return skipLine(rest)
	}
	for range lengthWord {
		word, rest = cutWord(skip(rest, 1))
	}
	length := uint64(0)
	for _, c := range word {
		length = 10*length + uint64(c-'0')
	}
	if d == wire.Memcache {
		length += 2
	}
	return skip(skipLine(rest), length)
}

// cutWord splits in before its first space or control character, or after the longest key.
// It examines 8 bytes at a time.
func cutWord(in []byte) (word, rest []byte) {
	const ones = 0x0101010101010101
	i, end := 0, min(len(in), wire.MaxKeyLen)
	for ; i+8 <= end; i += 8 {
		x := binary.LittleEndian.Uint64(in[i:])
		if below := (x - '!'*ones) &^ x & (0x80 * ones); below != 0 {
			i += bits.TrailingZeros64(below) / 8
			return in[:i], in[i:]
		}
	}
	for i < end && in[i] > ' ' {
		i++
	}
	return in[:i], in[i:]
}

// skipLine returns what follows the next line end, or nil if there is none nearby.
func skipLine(in []byte) []byte {
	for i, c := range in[:min(len(in), 128)] {
		if c == '\n' {
			return in[i+1:]
		}
	}
	return nil
}

func skipStamp(in []byte) []byte {
	if len(in) > stamp.Size && in[0] == stamp.Mark {
		return in[stamp.Size:]
	}
	return in
}

func skip(in []byte, n uint64) []byte { return in[min(n, uint64(len(in))):] }
