//go:build lockcheck

package lockcheck

import (
	"bytes"
	"runtime"
	"strconv"
	"unsafe"
)

// numberOffset is where the runtime's descriptor of a goroutine has its number, or -1 if that is unknown.
var numberOffset = findNumberOffset()

// goroutine returns the number of this goroutine.
func goroutine() uint64 {
	if numberOffset < 0 {
		return numberInTrace()
	}
	return descriptorWord(numberOffset)
}

// numberInTrace reads this goroutine's number from its stack trace, which takes many microseconds.
func numberInTrace() uint64 {
	var buf [40]byte
	b := buf[len("goroutine "):runtime.Stack(buf[:], false)]
	digits, _, _ := bytes.Cut(b, []byte(" "))
	number, err := strconv.ParseUint(string(digits), 10, 64)
	if err != nil {
		panic(err)
	}
	return number
}

func descriptorWord(offset int) uint64 { return *(*uint64)(unsafe.Add(descriptor(), offset)) }

// findNumberOffset searches the descriptor, since its layout depends on the version of Go.
func findNumberOffset() int {
	const searched = 256 // bytes; a descriptor is larger
	if descriptor() == nil {
		return -1
	}
	for offset := 0; offset < searched; offset += 8 {
		if holdsNumber(offset) {
			return offset
		}
	}
	return -1
}

// holdsNumber tries an offset in several goroutines, to rule out a coincidence.
func holdsNumber(offset int) bool {
	equal := make(chan bool)
	for range 4 {
		go func() { equal <- descriptorWord(offset) == numberInTrace() }()
		if !<-equal {
			return false
		}
	}
	return true
}
