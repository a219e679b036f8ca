package storage

import (
	"fmt"
	"slices"
	"sort"

	pb "go.etcd.io/raft/v3/raftpb"
)

// entryOverhead approximates what an entry takes besides its data: the headers of its record and
// batch on disk, or its structs in memory.
const entryOverhead = 96

func entrySize(e *pb.Entry) int64 { return int64(len(e.GetData())) + entryOverhead }

// An outline has the terms and sizes of the entries in the log.
type outline struct {
	terms   []point  // the first entry of each term; the first element is the base
	ends    totals   // the running total of sizes, from the base on
	changes []uint64 // the indexes of the changes of membership
}

func newOutline(base point) outline {
	o := outline{terms: []point{base}}
	o.ends.setLast(0, 0)
	return o
}

func (o *outline) base() point  { return o.terms[0] }
func (o *outline) last() uint64 { return o.base().Index + o.ends.length - 1 }

// run returns the element of terms for an index from the base on.
func (o *outline) run(index uint64) int {
	return sort.Search(len(o.terms), func(i int) bool { return o.terms[i].Index > index }) - 1
}

func (o *outline) at(index uint64) point { return point{index, o.terms[o.run(index)].Term} }

// has reports whether p is the base or an entry.
func (o *outline) has(p point) bool {
	return p.Index >= o.base().Index && p.Index <= o.last() && o.at(p.Index) == p
}

// bytes returns the size of the entries after one index, up to another.
func (o *outline) bytes(after, through uint64) int64 {
	base := o.base().Index
	return o.ends.at(through-base) - o.ends.at(after-base)
}

// add replaces the entries from the index of e on with e.
func (o *outline) add(e *pb.Entry) error {
	index, base := e.GetIndex(), o.base().Index
	if index <= base || index > o.last()+1 {
		return fmt.Errorf("entry %d does not continue a log of entries %d to %d", index, base+1, o.last())
	}
	o.terms = o.terms[:o.run(index-1)+1]
	if o.terms[len(o.terms)-1].Term != e.GetTerm() {
		o.terms = append(o.terms, point{index, e.GetTerm()})
	}
	o.ends.setLast(index-base, o.ends.at(index-base-1)+entrySize(e))
	o.changes = o.changes[:len(o.changes)-len(o.changesAfter(index-1))]
	if e.GetType() == pb.EntryConfChangeV2 {
		o.changes = append(o.changes, index)
	}
	return nil
}

func (o *outline) changesAfter(index uint64) []uint64 {
	i, _ := slices.BinarySearch(o.changes, index+1)
	return o.changes[i:]
}

// baseFor returns the earliest base that keeps at most tail bytes of the entries up to an index.
func (o *outline) baseFor(index uint64, tail int64) point {
	base := o.base().Index
	return o.at(base + uint64(sort.Search(int(index-base), func(i int) bool { return o.bytes(base+uint64(i), index) <= tail })))
}

// compact drops the entries up to a new base.
func (o *outline) compact(base point) {
	o.ends.drop(base.Index - o.base().Index)
	o.changes = o.changesAfter(base.Index)
	o.terms = append([]point{base}, o.terms[o.run(base.Index)+1:]...)
}

// recent holds the last entries of the log.
type recent struct {
	entries []*pb.Entry
	bytes   int64
}

// from returns the entries from an index on, as far as they are in memory.
func (r *recent) from(index uint64) []*pb.Entry {
	if len(r.entries) == 0 || index <= r.entries[0].GetIndex() {
		return r.entries
	}
	return r.entries[min(index-r.entries[0].GetIndex(), uint64(len(r.entries))):]
}

// add replaces the entries from the index of e on with e.
func (r *recent) add(e *pb.Entry) {
	replaced := r.from(e.GetIndex())
	for _, old := range replaced {
		r.bytes -= entrySize(old)
	}
	clear(replaced)
	r.entries = append(r.entries[:len(r.entries)-len(replaced)], e)
	r.bytes += entrySize(e)
}

// evict drops entries before an index while there are more than limit bytes.
func (r *recent) evict(before uint64, limit int64) {
	for r.bytes > limit && r.entries[0].GetIndex() < before {
		r.bytes -= entrySize(r.entries[0])
		r.entries[0], r.entries = nil, r.entries[1:]
	}
}
