package store

import (
	"cmp"
	"encoding/binary"
	"slices"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/undolog"
)

// maxEnded limits the memory of all endings, in bytes: about 30,000 of them. It does not depend on
// the memory limit, since the same requests must have the same answers after a restart.
const maxEnded = 4 << 20

// endedCost is the memory of an ending without its name, in bytes.
const endedCost = 96

// An ending is the outcome of a transaction, as one owner knows it.
type ending struct {
	name      string
	position  uint64
	owner     lock.Owner
	committed bool
	next      *ending // of the same name, for another owner; the only field that changes
}

// kind is that of the effect which ends a transaction so.
func (e *ending) kind() Kind {
	if e.committed {
		return Committed
	}
	return Aborted
}

func (e *ending) size() int64 { return endedCost + int64(len(e.name)) }

// endings remembers recent outcomes. At maxEnded it forgets the oldest of the owner who has the
// most, so no owner can push another below an equal share.
type endings struct {
	byName map[string]*ending
	shares []share // sorted by owner
	size   int64
	undo   *undolog.Log
}

// A share is the endings of one owner, oldest first. It is not empty.
type share struct {
	owner   lock.Owner
	endings []*ending
	size    int64
}

// own returns the ending of name that belongs to exactly this owner, or nil.
func (s *endings) own(name string, owner lock.Owner) *ending {
	e := s.byName[name]
	for e != nil && e.owner != owner {
		e = e.next
	}
	return e
}

// find returns the ending of name that owner sees, or nil: its own, or one without an owner. Failing
// that, the zero owner and an admin see anyone's, and a commit before an abort.
func (s *endings) find(name string, owner lock.Owner, admin bool) *ending {
	found := cmp.Or(s.own(name, owner), s.own(name, 0))
	if found != nil || owner != 0 && !admin {
		return found
	}
	for e := s.byName[name]; e != nil; e = e.next {
		if found == nil || e.committed && !found.committed {
			found = e
		}
	}
	return found
}

// add remembers e, unless its owner knows the name already.
func (s *endings) add(e *ending) {
	if s.own(e.name, e.owner) != nil {
		return
	}
	s.noteChange(e, e.position)
	e.next, s.byName[e.name] = s.byName[e.name], e
	i, found := s.shareOf(e.owner)
	if !found {
		s.shares = slices.Insert(s.shares, i, share{owner: e.owner})
	}
	s.shares[i].endings = append(s.shares[i].endings, e)
	s.shares[i].size += e.size()
	for s.size += e.size(); s.size > maxEnded; {
		s.forgetOne(e.position)
	}
}

// shareOf returns the index that the share of owner has, or would have.
func (s *endings) shareOf(owner lock.Owner) (i int, found bool) {
	return slices.BinarySearchFunc(s.shares, owner, func(s share, o lock.Owner) int { return cmp.Compare(s.owner, o) })
}

// forgetOne makes room for the ending at position.
func (s *endings) forgetOne(position uint64) {
	largest := 0
	for i := range s.shares {
		if s.shares[i].size > s.shares[largest].size {
			largest = i
		}
	}
	from := &s.shares[largest]
	e := from.endings[0]
	s.noteChange(e, position)
	from.endings[0], from.endings = nil, from.endings[1:]
	from.size, s.size = from.size-e.size(), s.size-e.size()
	if len(from.endings) == 0 {
		s.shares = slices.Delete(s.shares, largest, largest+1)
	}
	first := s.byName[e.name]
	link := &first
	for *link != e {
		link = &(*link).next
	}
	if *link = e.next; first == nil {
		delete(s.byName, e.name)
	} else {
		s.byName[first.name] = first
	}
}

// all returns the endings, for a snapshot.
func (s *endings) all() (all []*ending) {
	for i := range s.shares {
		all = append(all, s.shares[i].endings...)
	}
	return all
}

// ownersKey is the key of the effect that names the owners of a prepare, commit or abort record.
// That is a Promise at the end of the record, with 8 bytes of value per owner, which releases
// without owners ignore. No transaction's name has a space.
const ownersKey = " "

// NamesOwners reports whether e only says which users the transaction of its record belongs to.
func (e *Effect) NamesOwners() bool { return e.Kind == Promise && string(e.Key) == ownersKey }

// appendOwners appends the effect that names the owners, unless the first is 0.
func appendOwners(effects []Effect, owners ...lock.Owner) []Effect {
	if owners[0] == 0 {
		return effects
	}
	var value []byte
	for _, o := range owners {
		value = binary.BigEndian.AppendUint64(value, uint64(o))
	}
	return append(effects, Effect{Kind: Promise, Key: []byte(ownersKey), parts: [2]piece{raw(value)}})
}

// ownersOf returns the owners that a record names, or the zero Owner.
func ownersOf(effects []Effect) (owners []lock.Owner) {
	if last := &effects[len(effects)-1]; last.NamesOwners() {
		for b := last.parts[0].bytes; len(b) >= 8; b = b[8:] {
			owners = append(owners, lock.Owner(binary.BigEndian.Uint64(b)))
		}
	}
	if owners == nil {
		return []lock.Owner{0}
	}
	return owners
}
