package fork

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// changeAfterFork has the parent change two integers.
//
//go:norace
func changeAfterFork(p *process, shared *int) {
	ordinary := 1
	*shared = 1
	p.print(shared, &ordinary)
	if p.fork() == 0 { // the child
		p.waitForParent()
		p.printInChild(shared, &ordinary)
		exit()
	}
	*shared = 2 // the parent
	ordinary = 2
	p.print(shared, &ordinary)
	p.wakeChild()
}

// mapShared returns an integer in a page that fork does not copy.
func mapShared() (shared *int, page []byte, err error) {
	const access = unix.PROT_READ | unix.PROT_WRITE
	const flags = unix.MAP_SHARED | unix.MAP_ANONYMOUS
	page, err = unix.Mmap(-1, 0, unix.Getpagesize(), access, flags)
	if err != nil {
		return nil, nil, err
	}
	return (*int)(unsafe.Pointer(&page[0])), page, nil
}
