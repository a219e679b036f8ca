package replay

import (
	"bytes"
	"errors"
	"hash/maphash"
	"slices"
)

// entryOverhead is the memory of a merger's entry beside its key and value, in bytes, while the merger grows.
const entryOverhead = 220

var errTooLarge = errors.New("the partition does not fit into memory")

// A merger finds the last value of each key in one partition of a spool. It reuses its memory for the next one.
// It is a hash table with chaining, because a map would allocate each key.
type merger struct {
	limit, used int64 // bytes of the entries
	entries     []mergedEntry
	seed        maphash.Seed
	buckets     []link // their number is a power of two
	arena       []byte // holds keys and values until it is full; the later ones are allocated singly
}

type mergedEntry struct {
	key, value, suffix []byte
	next               link // in its bucket
}

// A link is the index of an entry plus one, or 0 at the end of a chain.
type link int32

func (e *mergedEntry) size() int64 {
	return int64(len(e.key) + cap(e.value) + cap(e.suffix) + entryOverhead)
}

// newMerger returns one that takes at most memory bytes, for partitions of up to about size bytes.
func newMerger(memory, size int64) *merger {
	arenaSize := min(memory/8, size)
	return &merger{
		limit: memory - arenaSize, seed: maphash.MakeSeed(), buckets: make([]link, 1), arena: make([]byte, 0, arenaSize),
	}
}

// reset removes all entries.
func (m *merger) reset() {
	clear(m.buckets)
	clear(m.entries)
	m.entries = m.entries[:0]
	m.arena = m.arena[:0]
	m.used = 0
}

// add copies the next change. It returns errTooLarge if several keys exceed the limit.
func (m *merger) add(op operation, key, value []byte) error {
	if len(value) == 0 {
		m.remove(key)
		return nil
	}
	e := m.entry(key)
	m.used -= e.size()
	if op == setSuffix {
		e.suffix = m.replace(e.suffix, value)
	} else {
		e.value = m.replace(e.value, value)
		e.suffix = e.suffix[:0]
	}
	m.used += e.size()
	if m.used > m.limit && len(m.entries) > 1 {
		return errTooLarge
	}
	return nil
}

// find returns the link to the entry of a key, or else the end of its chain.
func (m *merger) find(key []byte) *link {
	l := &m.buckets[maphash.Bytes(m.seed, key)&uint64(len(m.buckets)-1)]
	for *l != 0 && !bytes.Equal(m.entries[*l-1].key, key) {
		l = &m.entries[*l-1].next
	}
	return l
}

// entry returns that of a key, which it adds if necessary.
func (m *merger) entry(key []byte) *mergedEntry {
	l := m.find(key)
	if *l != 0 {
		return &m.entries[*l-1]
	}
	*l = link(len(m.entries) + 1)
	m.entries = append(m.entries, mergedEntry{key: m.replace(nil, key)})
	if 4*len(m.entries) > len(m.buckets) { // each collision is a cache miss
		m.grow()
	}
	added := &m.entries[len(m.entries)-1]
	m.used += added.size()
	return added
}

// grow doubles the number of buckets.
func (m *merger) grow() {
	m.buckets = make([]link, 2*len(m.buckets))
	for i := range m.entries {
		m.entries[i].next = 0
		*m.find(m.entries[i].key) = link(i + 1)
	}
}

// remove moves the last entry into the place of a key, so that deleted keys take no memory.
func (m *merger) remove(key []byte) {
	l := m.find(key)
	if *l == 0 {
		return
	}
	i, last := int(*l-1), len(m.entries)-1
	m.used -= m.entries[i].size()
	*l = m.entries[i].next
	if i != last {
		*m.find(m.entries[last].key) = link(i + 1)
		m.entries[i] = m.entries[last]
	}
	m.entries = slices.Delete(m.entries, last, last+1)
}

// replace returns a copy of data, in the memory of old if it fits.
func (m *merger) replace(old, data []byte) []byte {
	start := len(m.arena)
	switch {
	case len(data) <= cap(old):
		return append(old[:0], data...)
	case len(data) > cap(m.arena)-start:
		return slices.Clone(data)
	}
	m.arena = append(m.arena, data...)
	return slices.Clip(m.arena[start:])
}

// each passes each value with its suffix to visit.
func (m *merger) each(visit func(value []byte) error) error {
	for _, e := range m.entries {
		if err := visit(append(e.value, e.suffix...)); err != nil {
			return err
		}
	}
	return nil
}
