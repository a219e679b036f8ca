package dsm

import (
	"os"
	"runtime/debug"
	"sync"
	"unsafe"
)

// A function can recover from the panic of a fault, as package fmt does, and Go has no API that
// tells afterwards. The runtime does leave the address of the last fault in the goroutine's
// descriptor (g.sigcode1), which it reads only while it raises that panic. The field is found by
// experiment, so no layout is assumed. Where that fails, functions run with the whole region mapped.

// noAddress is what the field is set to before a function runs.
const noAddress = ^uintptr(0)

// lastFault returns the field of the calling goroutine, or nil.
func lastFault() *uintptr {
	offset, ok := faultOffset()
	if !ok {
		return nil
	}
	return (*uintptr)(unsafe.Add(goroutine(), offset))
}

// maxFaultOffset bounds the search, in bytes. The descriptor is larger in every Go release.
const maxFaultOffset = 352

var faultOffset = sync.OnceValues(func() (offset uintptr, ok bool) {
	mem, err := reserve(os.Getpagesize())
	if err != nil {
		return 0, false
	}
	defer release(mem)
	for g := goroutine(); g != nil && offset < maxFaultOffset; offset += unsafe.Sizeof(offset) {
		field := (*uintptr)(unsafe.Add(g, offset))
		follows := func(i int) bool {
			touch(&mem[i])
			return *field == address(mem[i:])
		}
		if follows(123) && follows(45) {
			return offset, true
		}
	}
	return 0, false
})

// touch reads a byte, and recovers from the fault.
//
//go:noinline
func touch(p *byte) byte {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { recover() }()
	return *p
}
