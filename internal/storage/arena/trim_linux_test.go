package arena

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/base/sys/heaplimit"
	"weensydb/internal/testutil"
)

// kernel imitates madvise of a Linux kernel with another page size.
type kernel struct {
	pageSize int
	huge     bool // the last advice allowed huge pages
}

func (k *kernel) madvise(b []byte, advice int) error {
	if advice != unix.MADV_DONTNEED {
		k.huge = advice == unix.MADV_HUGEPAGE
		return nil
	}
	if uintptr(unsafe.Pointer(&b[0]))%uintptr(k.pageSize) != 0 {
		return unix.EINVAL
	}
	return unix.Madvise(unsafe.Slice(&b[0], (len(b)+k.pageSize-1)&^(k.pageSize-1)), advice)
}

// eachPageSize runs a test with every page size that this machine can imitate.
func eachPageSize(t *testing.T, test func(*testing.T, *kernel)) {
	defer func() { systemPageSize, madvise = unix.Getpagesize(), unix.Madvise }()
	for size := unix.Getpagesize(); size <= 64<<10; size *= 4 {
		k := &kernel{pageSize: size}
		systemPageSize, madvise = size, k.madvise
		t.Run(fmt.Sprint(size>>10, "KiB"), func(t *testing.T) { test(t, k) })
	}
}

const trimPages = 8 * extentPages

func newArena(limit int64) *Arena {
	a := new(Arena)
	a.Init(limit, 0, lockcheck.Outermost)
	return a
}

func trimAll(a *Arena) {
	for a.TrimStep(0) {
	}
}

// damagedByTrim fills pages, frees every other run of them and trims, twice. It returns how many pages in use were
// changed by the trimming.
func damagedByTrim(t *testing.T, a *Arena) (damaged int) {
	defer a.Close()
	const pages, run = 2 * trimPages, 13
	content := Page(bytes.Repeat([]byte("x"), PageSize))
	var used []PageID
	for round := range 2 {
		a.Grow(pages - len(used))
		all, ok := a.Take(used, pages-len(used), Adding)
		if !ok {
			t.Fatal("the pages are not ready")
		}
		used = nil
		for i, id := range all {
			*a.At(id) = content
			if i/run%2 == round {
				a.Give(id)
			} else {
				used = append(used, id)
			}
		}
		trimAll(a)
		for _, id := range used {
			if *a.At(id) != content {
				damaged++
			}
		}
		if len(a.cold) == 0 {
			t.Fatal("no page was returned")
		}
	}
	return damaged
}

func TestTrimKeepsPagesInUse(t *testing.T) {
	testutil.SoakOnly(t)
	eachPageSize(t, func(t *testing.T, k *kernel) {
		if n := damagedByTrim(t, newArena(64<<20)); n > 0 {
			t.Errorf("%d pages in use were damaged", n)
		}
		if k.pageSize > PageSize {
			mutant := newArena(64 << 20)
			mutant.framePages = 1
			if damagedByTrim(t, mutant) == 0 {
				t.Error("an arena that ignores the page size was not caught")
			}
		}
	})
}

// inCore asks the real kernel how many bytes of the extents are resident.
func inCore(t *testing.T, a *Arena) (n int64) {
	vector := make([]byte, extentSize/unix.Getpagesize())
	for _, extent := range a.extents[:a.next/extentPages] {
		if _, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(extent)), extentSize, uintptr(unsafe.Pointer(&vector[0]))); errno != 0 {
			t.Fatal(errno)
		}
		for _, state := range vector {
			n += int64(state&1) * int64(unix.Getpagesize())
		}
	}
	return n
}

// TestTrimReturnsMemory frees pages in random order, so that the pages of a frame
// become free in different steps.
func TestTrimReturnsMemory(t *testing.T) {
	testutil.SoakOnly(t)
	const pages = 3 * trimPages
	eachPageSize(t, func(t *testing.T, k *kernel) {
		a := newArena(2 * pages * PageSize)
		defer a.Close()
		var used []PageID
		r := rand.New(rand.NewPCG(1, 1))
		for _, remaining := range []int{pages / 2, 0, 10} {
			a.Grow(pages - len(used))
			if used, _ = a.Take(used, pages-len(used), Adding); len(used) != pages || a.next > pages+extentPages {
				t.Fatalf("%d pages in use, %d mapped; want %d", len(used), a.next, pages)
			}
			if want := k.pageSize == 4<<10 && len(a.cold) == 0; k.huge != want {
				t.Errorf("huge pages: %v, want %v", k.huge, want)
			}
			for _, id := range used {
				clear(a.At(id)[:])
			}
			r.Shuffle(pages, func(i, j int) { used[i], used[j] = used[j], used[i] })
			for _, id := range used[remaining:] {
				a.Give(id)
			}
			used = used[:remaining]
			trimAll(a)
			limit := int64(lowWater+(remaining+1)*a.framePages) * PageSize
			// Reading the start of an extent, as a nil check does, maps the shared zero page.
			uncounted := PageSize + int64(a.next/extentPages)*int64(unix.Getpagesize())
			if real := inCore(t, a); a.Resident() > limit || real > a.Resident()+uncounted {
				t.Errorf("%d pages in use: %d bytes resident, %d reported, limit %d", remaining, real, a.Resident(), limit)
			}
			if len(a.warm) < lowWater || k.huge {
				t.Errorf("after Trim: %d pages ready, huge pages %v", len(a.warm), k.huge)
			}
		}
	})
}

// TestTrimStepIsShort checks that a step makes few system calls, and that the steps together
// return everything.
func TestTrimStepIsShort(t *testing.T) {
	testutil.Sequential(t)
	eachPageSize(t, func(t *testing.T, k *kernel) {
		calls := 0
		madvise = func(b []byte, advice int) error {
			calls++
			return k.madvise(b, advice)
		}
		a := newArena(64 << 20)
		defer a.Close()
		a.Grow(2 * trimPages)
		for more := true; more; {
			calls = 0
			if more = a.TrimStep(0); calls > 64 {
				t.Fatalf("%d system calls in one step", calls)
			}
		}
		if limit := int64(lowWater+2*a.framePages) * PageSize; a.Resident() > limit {
			t.Errorf("%d bytes resident, limit %d", a.Resident(), limit)
		}
	})
}

// TestProvideScalesWithUse checks that a small arena keeps little memory ready, and a large one lowWater.
func TestProvideScalesWithUse(t *testing.T) {
	a := newArena(128 << 20)
	defer a.Close()
	for a.Provide(); a.Used() < 72<<20; {
		if _, ok := a.Take(nil, 1, Adding); !ok {
			t.Fatalf("no page is ready with %d bytes in use", a.Used())
		}
		select {
		case <-a.Low():
			a.Provide()
		default:
		}
		if ready := a.Resident() - a.Used(); ready > a.Used()/16+extentSize+MinReserve*PageSize || a.Used() >= 64<<20 && ready < lowWater*PageSize {
			t.Fatalf("%d bytes are ready with %d in use", ready, a.Used())
		}
	}
}

// TestFreePagesYieldToHeldMemory checks that pages which items have left do not stay resident while
// locks or stored results take their share of the limit, and that heaplimit knows what is resident.
func TestFreePagesYieldToHeldMemory(t *testing.T) {
	before := heaplimit.External()
	a := newArena(16 << 20)
	check := func(most int64) {
		t.Helper()
		reported := heaplimit.External() - before
		if resident := inCore(t, a); resident > most || reported != resident {
			t.Errorf("%d bytes are resident and %d reported, want at most %d", resident, reported, most)
		}
	}
	for range 2 {
		a.Hold(0)
		a.Grow(1500)
		check(16 << 20)
		a.Hold(15 << 20)
		select {
		case <-a.Low():
			a.Provide()
		default:
		}
		check(4 << 20)
	}
	if a.Close(); heaplimit.External() != before {
		t.Errorf("%d bytes are reported after Close", heaplimit.External()-before)
	}
}
