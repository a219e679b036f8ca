package store

import (
	"encoding/binary"
	"sync/atomic"

	"weensydb/internal/base/counter"
	"weensydb/internal/storage/arena"
)

// An SSD stores the large values that a cache would otherwise evict. The item stays in memory as
// a stub, whose value is an SSDRef. No method blocks, and all but Release may be called with locks
// held. A Table with an SSD supports neither Snapshot nor Observe.
type SSD interface {
	// Write stores the concatenation of value. The status is OK, SSDBusy if the caller should wait,
	// or NoDisk if it should evict the item. relocated is set by Table.Relocate.
	Write(key []byte, value [][]byte, relocated bool) (SSDRef, Status)

	// Busy reports whether Write has returned SSDBusy, and would do so again.
	Busy() bool

	// Holds reports whether the space of a value has not been reclaimed.
	Holds(SSDRef) bool

	// Count adds n to the number of stubs that refer to a value.
	Count(ref SSDRef, n int)

	// Acquire returns a value that has been read and verified. It is valid until Release. The status
	// is OK, SSDRead if the value has to be read first, NotFound if it is lost, or TimedOut if the
	// disk does not respond. The item then stays: a Get is a miss, and other requests end with TimedOut.
	Acquire(SSDRef) ([]byte, Status)

	// Release ends Acquire. used is false if the request will be executed again.
	Release(ref SSDRef, used, promoted bool)
}

// An SSDRef identifies a value on an SSD, which defines Address and Checksum.
type SSDRef struct {
	Address, Checksum uint64
	Length            uint32
}

// MinSSDValue is the minimum of Options.SSDMinValue. Counters are shorter, and so stay in memory.
const MinSSDValue = counter.MaxLen + 1

// spillState is the part of a Table that only matters with an SSD.
type spillState struct {
	minValue   int
	largeBytes atomic.Int64 // of the large items in memory
	readBytes  atomic.Int64 // from the SSD; the clock of stub.heat
}

// A stub is the stored value of an item in the chain of stubs. Saved caches contain it.
//
//	 0  address   8
//	 8  checksum  8
//	16  length    4
//	20  heat      4   see noteRead
type stub struct {
	SSDRef
	heat uint32
}

const stubSize = 24

func (st stub) encode() (b [stubSize]byte) {
	binary.LittleEndian.PutUint64(b[0:], st.Address)
	binary.LittleEndian.PutUint64(b[8:], st.Checksum)
	binary.LittleEndian.PutUint32(b[16:], st.Length)
	binary.LittleEndian.PutUint32(b[20:], st.heat)
	return b
}

func decodeStub(b []byte) stub {
	le := binary.LittleEndian
	return stub{SSDRef{le.Uint64(b), le.Uint64(b[8:]), le.Uint32(b[16:])}, le.Uint32(b[20:])}
}

// stubOf reads the stub of v, before or after resolve.
func (a *Arena) stubOf(v *view) stub {
	var b [stubSize]byte
	return decodeStub(a.appendBlob(b[:0], v.value.blob.stub()))
}

// stub returns the bytes in memory of a value that is on the SSD.
func (b blob) stub() blob { return blob{page: b.page, off: b.off, n: stubSize} }

func (a *Arena) chainOf(loc location) int { return int(a.At(loc.page())[pageChain]) }

// isStub reports whether v, which has just been decoded, is a stub.
func (t *Table) isStub(v *view) bool {
	return v.value.blob.n == stubSize && t.arena.chainOf(v.loc) == stubs
}

// resolve gives a stub that has just been decoded the length of its real value, and leaves other
// items unchanged. It reports false if the SSD no longer has the value.
func (t *Table) resolve(v *view) bool { return t.ssd == nil || t.resolveStub(v) }

func (t *Table) resolveStub(v *view) bool {
	if !t.isStub(v) {
		return true
	}
	ref := t.arena.stubOf(v).SSDRef
	v.value.blob.onSSD, v.value.blob.n = true, int(ref.Length)
	return t.ssd.Holds(ref)
}

// countStub tells the SSD that the stub at loc has been added or is being removed.
func (l *stripeMemory) countStub(a *Arena, loc location, n int) {
	var v view
	v.decode(a, loc)
	l.ssd.Count(a.stubOf(&v).SSDRef, n)
}

// withStub calls f with the stripe locked, if key has a live stub.
func (t *Table) withStub(key []byte, f func(s *stripe, slot int, v *view, st stub)) {
	i, tag := t.place(key)
	s := &t.stripes[i]
	s.mu.Lock()
	defer s.unlock(t)
	v := &s.scanned
	if slot, ok := s.find(t.arena, key, tag, v); ok && t.isStub(v) && v.position >= t.floor.Load() && !v.expired(t.clock.now()) {
		f(s, slot, v, t.arena.stubOf(v))
	}
}

// Locate returns the reference to the value of key, if that is on the SSD.
func (t *Table) Locate(key []byte) (ref SSDRef, ok bool) {
	t.withStub(key, func(_ *stripe, _ int, _ *view, st stub) { ref, ok = st.SSDRef, true })
	return ref, ok
}

// Relocate writes value to the SSD again if key still refers to it at address, and reports whether
// it has. The old checksum stays in force, so value need not have been verified.
func (t *Table) Relocate(key []byte, address uint64, value []byte) (moved bool) {
	t.withStub(key, func(s *stripe, slot int, v *view, st stub) {
		if st.Address != address || int(st.Length) != len(value) {
			return
		}
		ref, status := t.ssd.Write(key, [][]byte{value}, true)
		if moved = status == OK; !moved {
			return
		}
		st.Address = ref.Address
		if b := st.encode(); s.replaceValue(t, slot, v, stubs, b[:], arena.Moving) > 0 {
			s.memory.countStub(t.arena, v.loc, -1)
			t.arena.overwrite(v.value.blob, b[:])
			s.memory.countStub(t.arena, v.loc, 1)
		}
	})
	return moved
}

// replaceValue moves v to the head of a chain, with another representation of its value. Clients
// see no change. It returns 0, or how many pages it could not get.
func (s *stripe) replaceValue(t *Table, slot int, v *view, which int, value []byte, c arena.Claim) (short int) {
	e := Effect{Key: v.key, Item: v.Item, FreshCAS: v.CAS == v.position, chain: which, parts: [2]piece{raw(value)}}
	if short = s.reservePages(t, which, e.headSize(), len(value), false, c); short == 0 {
		loc := s.memory.add(t.arena, &e, v.position)
		s.count(t.arena, v, loc)
		s.index.set(slot, makeEntry(s.index.get(slot).tag(), loc))
		s.memory.kill(t.arena, v.loc, v.size())
	}
	return short
}

// DropReclaimed removes stubs whose values the SSD no longer has. It looks only at the oldest
// stubs, because the SSD reclaims its oldest values. A lookup removes any other.
func (t *Table) DropReclaimed() {
	for i := range t.stripes {
		for s, found := &t.stripes[i], true; found; {
			found = false
			s.mu.Lock()
			if id := s.memory.chains[stubs].tail; id != 0 {
				s.visit(t, stubs, id, func(slot int, _ uint32, v *view) {
					if !t.resolve(v) {
						found = true
						s.bury(t.arena, slot, v)
					}
				})
			}
			s.unlock(t)
		}
	}
}
