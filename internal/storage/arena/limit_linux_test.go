package arena

import (
	"errors"
	"testing"

	"golang.org/x/sys/unix"
)

// limitAddressSpace lets arenas reserve only so many bytes, as ulimit -v does.
func limitAddressSpace(t *testing.T, left int) {
	t.Cleanup(func() { mmap = unix.Mmap })
	mmap = func(fd int, offset int64, length, prot, flags int) ([]byte, error) {
		if length > left {
			return nil, unix.ENOMEM
		}
		left -= length
		return unix.Mmap(fd, offset, length, prot, flags)
	}
}

func TestArenaFitsLimitedAddressSpace(t *testing.T) {
	limitAddressSpace(t, 2*(32<<20+2*extentSize))
	for range 2 {
		a := newArena(32 << 20)
		defer a.Close()
		if !a.Grow(a.Capacity()-MinReserve) || a.Refusal() != nil {
			t.Fatalf("the arena cannot be filled: %v", a.Refusal())
		}
	}
}

func TestArenaReportsRefusal(t *testing.T) {
	limitAddressSpace(t, 16<<20)
	a := newArena(1 << 30)
	defer a.Close()
	if !a.Grow(1) {
		t.Fatalf("no page is available: %v", a.Refusal())
	}
	if a.Grow(16<<20/PageSize) || !errors.Is(a.Refusal(), unix.ENOMEM) {
		t.Errorf("the refusal is %v", a.Refusal())
	}
}
