package server

import (
	"bytes"
	"math"
	"strconv"

	"weensydb/store"
	"weensydb/wire"
)

// An inspector is an Executor that can tell more about its items.
type inspector interface {
	// ScanLengths is like Scan, but passes the length of each value.
	ScanLengths(bucket int, visit func(key []byte, it *store.Item, length int)) (position uint64)

	// OldestAccess returns when the items next in line for eviction were last used, in Unix ms.
	OldestAccess() int64
}

// maxSlabClass is memcached's highest class number. All items here are in class 1.
const maxSlabClass = 63

// beginCacheDump answers "stats cachedump CLASS LIMIT". A limit of 0 means none.
func (s *Session) beginCacheDump() {
	s.req.NextKey()
	class, classErr := strconv.ParseUint(string(s.req.Key), 10, 32)
	complete := s.req.NextKey()
	limit, limitErr := strconv.ParseUint(string(s.req.Key), 10, 32)
	switch _, supported := s.env.Executor.(inspector); {
	case !supported:
		s.line(wire.ErrUnknown)
	case !complete:
		s.line("CLIENT_ERROR bad command line")
	case classErr != nil || limitErr != nil:
		s.line(wire.ErrFormat)
	case class > maxSlabClass:
		s.line("CLIENT_ERROR Illegal slab id")
	case class != 1:
		s.putEnd()
	case limit == 0:
		s.beginDump(math.MaxUint64)
	default:
		s.beginDump(limit)
	}
}

// keysPerSign is how many keys a search examines between two SCANNING lines. Without them, a
// client could not tell a search for a rare prefix from a server that hangs.
const keysPerSign = 1 << 16

// beginKeys answers keys.
func (s *Session) beginKeys() {
	s.req.Arg = bytes.Clone(s.req.Arg) // the input buffer may move during the dump
	s.beginDump(math.MaxUint64)
}

func (s *Session) beginDump(limit uint64) { s.dump, s.dumpLeft = 1, limit }

// dumpBucket puts one bucket of a dump into the output, and the end after the
// last. A dump sees each item that is there all the time, once.
func (s *Session) dumpBucket() {
	if !s.require(s.dumpRoom) {
		s.ending = !s.postpone() // a dump that is cut short must not look whole
		return
	}
	scan := s.env.Executor.Scan
	if s.req.Op == wire.Stats {
		scan = s.env.Executor.(inspector).ScanLengths
	}
	var scratch []byte
	written, needed, left := 0, 0, s.dumpLeft
	now := s.env.Executor.Now()
	position := scan(s.dump-1, func(key []byte, it *store.Item, size int) {
		if left == 0 {
			return
		}
		left--
		if s.req.Op == wire.ListKeys && !bytes.HasPrefix(key, s.req.Arg) {
			return
		}
		scratch = s.appendDumpLine(scratch[:0], key, it, size, now)
		if written == needed && s.reserve(len(scratch)+rowOverhead) {
			s.out = append(s.out, scratch...)
			written += len(scratch)
		}
		needed += len(scratch)
	})
	if written < needed { // scan the bucket again when all of it fits
		s.out, s.dumpRoom = s.out[:len(s.out)-written], needed+replyRoom
		return
	}
	s.dump++
	sign := s.req.Op == wire.ListKeys && left/keysPerSign != s.dumpLeft/keysPerSign
	s.dumpRoom, s.dumpLeft = 0, left
	switch {
	case s.dump <= store.Buckets && left > 0:
		if sign {
			s.line("SCANNING")
			s.flushing = true
		}
	case s.req.Op == wire.MGDump:
		s.line("EN")
		s.dump = 0
	default:
		s.putEnd()
		s.dump = 0
	}
	s.mark(position)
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
