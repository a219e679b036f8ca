package counters

import (
	"math/bits"

	"weensydb/internal/wire"
)

// MaxOps bounds wire.Op.
const MaxOps = 128

// An OpSet is a set of commands. The zero value is empty.
type OpSet [MaxOps / 64]uint64

// Add adds op to s.
func (s *OpSet) Add(op wire.Op) { s[op%MaxOps/64] |= 1 << (op % 64) }

// AddAll adds the commands of other to s.
func (s *OpSet) AddAll(other *OpSet) {
	for i := range s {
		s[i] |= other[i]
	}
}

// Has reports whether s contains op.
func (s *OpSet) Has(op wire.Op) bool { return s[op%MaxOps/64]&(1<<(op%64)) != 0 }

// Empty reports whether s contains no command.
func (s *OpSet) Empty() bool { return *s == OpSet{} }

// Pop removes the lowest command from s, which must not be empty, and returns it.
func (s *OpSet) Pop() wire.Op {
	i := 0
	for s[i] == 0 {
		i++
	}
	bit := bits.TrailingZeros64(s[i])
	s[i] &= s[i] - 1
	return wire.Op(i*64 + bit)
}
