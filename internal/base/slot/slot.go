// Package slot maps keys to slots, the units in which a cluster divides its items among shards.
// The mapping is part of the stored format, and never changes.
package slot

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"math/bits"
)

// Count is the number of slots.
const Count = 16384

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Of returns the slot of a key: the CRC-32C of its first nonempty {tag}, or else of the whole key.
// Two prefixes take precedence. "dsm/NAME/" acts as a tag, because an update of shared memory must be
// one record. "services/" is in slot 0, which stays on shard 0 with the locks of the name service.
func Of(key []byte) int {
	if slot, ok := reserved(key); ok {
		return slot
	}
	if tag := tagOf(key); tag != nil {
		return hash(tag)
	}
	return hash(key)
}

// OfPrefix returns the slot of all keys that begin with prefix, if they share one.
func OfPrefix(prefix []byte) (slot int, ok bool) {
	if slot, ok = reserved(prefix); ok || bytes.HasPrefix(prefix, []byte(dsm)) {
		return slot, ok
	}
	tag := tagOf(prefix)
	return hash(tag), tag != nil
}

const dsm, services = "dsm/", "services/"

func reserved(key []byte) (slot int, ok bool) {
	if len(key) == 0 || key[0] != dsm[0] && key[0] != services[0] { // a scan asks for every key
		return 0, false
	}
	if rest, ok := bytes.CutPrefix(key, []byte(dsm)); ok {
		end := bytes.IndexByte(rest, '/')
		return hash(key[:len(dsm)+end+1]), end >= 0
	}
	return 0, bytes.HasPrefix(key, []byte(services))
}

func tagOf(key []byte) []byte {
	for {
		open := bytes.IndexByte(key, '{')
		if open < 0 {
			return nil
		}
		key = key[open+1:]
		if n := bytes.IndexByte(key, '}'); n < 0 {
			return nil
		} else if n > 0 {
			return key[:n]
		}
	}
}

func hash(b []byte) int { return int(crc32.Checksum(b, castagnoli) % Count) }

// A Set is a set of slots. The zero value is empty.
type Set [Count / 64]uint64

// Add adds a slot.
func (s *Set) Add(slot int) { s[slot/64] |= 1 << (slot % 64) }

// AddRange adds the slots from first up to, but not including, end.
func (s *Set) AddRange(first, end int) {
	for ; first < end; first = first&^63 + 64 {
		s[first/64] |= (1<<min(end-first, 64) - 1) << (first % 64)
	}
}

// Has reports whether s has a slot.
func (s *Set) Has(slot int) bool { return s[slot/64]>>(slot%64)&1 != 0 }

// HasKey reports whether s has the slot of a key.
func (s *Set) HasKey(key []byte) bool { return s.Has(Of(key)) }

// Len returns the number of slots.
func (s *Set) Len() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// Without returns the slots of s that other lacks.
func (s *Set) Without(other *Set) *Set {
	rest := *s
	for i, word := range other {
		rest[i] &^= word
	}
	return &rest
}

// Overlaps reports whether s and other share a slot.
func (s *Set) Overlaps(other *Set) bool { return *s.Without(other) != *s }

// Digest tells s from other sets. It is the same in all processes, and never 0.
func (s *Set) Digest() uint64 {
	data := make([]byte, 0, Count/8)
	for _, word := range s {
		data = binary.BigEndian.AppendUint64(data, word)
	}
	sum := sha256.Sum256(data)
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// All returns the set of all slots.
func All() *Set {
	var s Set
	s.AddRange(0, Count)
	return &s
}
