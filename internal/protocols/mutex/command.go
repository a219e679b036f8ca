package mutex

import (
	"errors"
	"unicode/utf8"
)

// Acquire is the command of a program that wants a lock. The answer is Granted or
// Lost. A node asks for a lock on behalf of one caller at a time.
type Acquire struct {
	Lock   string // its name: 1 to 250 bytes of UTF-8
	Caller uint64 // chosen by the program, another one each time
}

// Release is the command of a program that has done with a lock, or that does not
// want it any more. It does nothing if the caller has it no more.
type Release struct {
	Lock   string
	Caller uint64
}

// Granted is the notice that the caller has the lock.
type Granted struct {
	Lock   string
	Caller uint64
	Fence  uint64 // larger than that of every grant before
}

// Lost is the notice that the caller has not got the lock, or has it no more.
type Lost struct {
	Lock   string
	Caller uint64
	Why    error // one of those of this package
}

// Why a lock is not, or no more, the caller's.
var (
	ErrLost    = errors.New("the lease expired: too few nodes replied in time")
	ErrBusy    = errors.New("another caller on this node holds the lock or is waiting for it")
	ErrMany    = errors.New("this node has too many concurrent lock requests")
	ErrName    = errors.New("a lock name must be 1 to 250 bytes of UTF-8")
	ErrForeign = errors.New("the log belongs to another node, or to a group with different members")
)

const (
	maxName  = 250 // bytes
	maxLocks = 256 // that one node wants or holds at a time
)

// refusal returns why a node that has these locks cannot ask for another, or nil.
func (a Acquire) refusal(locks []lock) error {
	switch {
	case !isName(a.Lock):
		return ErrName
	case find(locks, a.Lock) != nil:
		return ErrBusy
	case len(locks) >= maxLocks:
		return ErrMany
	}
	return nil
}

func isName(s string) bool { return s != "" && len(s) <= maxName && utf8.ValidString(s) }

func find(locks []lock, name string) *lock {
	for i := range locks {
		if locks[i].Name == name {
			return &locks[i]
		}
	}
	return nil
}
