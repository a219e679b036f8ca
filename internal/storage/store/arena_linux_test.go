package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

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

func trimAll(a *Arena) {
	for range a.limit/trimPages + 1 {
		a.Trim(0)
	}
}

// damagedByTrim stores items, deletes half of them and trims, twice. It returns how
// many pages in use were changed by the trimming.
func damagedByTrim(t *testing.T, table *Table) (damaged int) {
	defer table.arena.Close()
	value := bytes.Repeat([]byte("x"), 100_000)
	var res Result
	each := func(op Op, first, step int) {
		for i := first; i < 300; i += step {
			table.Execute(&Request{Op: op, Key: fmt.Append(nil, i), Value: value}, 1, &res)
			if res.Status != OK || op == Get && !bytes.Equal(res.Value, value) {
				t.Fatalf("op %d on item %d: status %d, %d bytes", op, i, res.Status, len(res.Value))
			}
		}
	}
	for round := range 2 {
		each(Set, 0, 1)
		each(Delete, round, 2)
		before := map[pageID]page{}
		for i := range table.stripes {
			for id := table.stripes[i].memory.chains[old].tail; id != 0; id = table.arena.nextOf(id) {
				before[id] = *table.arena.at(id)
			}
		}
		trimAll(table.arena)
		for id, content := range before {
			if *table.arena.at(id) != content {
				damaged++
			}
		}
		if damaged > 0 {
			return damaged // reading damaged items could hang
		}
		each(Get, 1-round, 2)
		if err := table.checkInvariants(); err != nil || len(table.arena.cold) == 0 {
			t.Fatalf("%d pages returned; invariants: %v", len(table.arena.cold), err)
		}
	}
	return 0
}

func TestTrimKeepsItems(t *testing.T) {
	testutil.Sequential(t)
	testutil.SkipInPlainRun(t)
	eachPageSize(t, func(t *testing.T, k *kernel) {
		if n := damagedByTrim(t, newTestTable(64<<20, 1<<20, false)); n > 0 {
			t.Errorf("%d pages in use were damaged", n)
		}
		if k.pageSize > PageSize {
			mutant := newTestTable(64<<20, 1<<20, false)
			mutant.arena.framePages = 1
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
// become free in different calls of Trim.
func TestTrimReturnsMemory(t *testing.T) {
	testutil.Sequential(t)
	testutil.SkipInPlainRun(t)
	const pages = 3 * trimPages
	eachPageSize(t, func(t *testing.T, k *kernel) {
		a := NewArena(2*pages*PageSize, 0)
		defer a.Close()
		var used []pageID
		r := rand.New(rand.NewPCG(1, 1))
		for _, remaining := range []int{pages / 2, 0, 10} {
			a.grow(pages - len(used))
			if used, _ = a.take(used, pages-len(used), adding); len(used) != pages || a.next > pages+extentPages {
				t.Fatalf("%d pages in use, %d mapped; want %d", len(used), a.next, pages)
			}
			if want := k.pageSize == 4<<10 && len(a.cold) == 0; k.huge != want {
				t.Errorf("huge pages: %v, want %v", k.huge, want)
			}
			for _, id := range used {
				clear(a.at(id)[:])
			}
			r.Shuffle(pages, func(i, j int) { used[i], used[j] = used[j], used[i] })
			for _, id := range used[remaining:] {
				a.give(id)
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
		a := NewArena(64<<20, 0)
		defer a.Close()
		a.grow(2 * trimPages)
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
	a := NewArena(128<<20, 0)
	defer a.Close()
	for a.Provide(); a.Used() < 72<<20; {
		if _, ok := a.take(nil, 1, adding); !ok {
			t.Fatalf("no page is ready with %d bytes in use", a.Used())
		}
		select {
		case <-a.Low():
			a.Provide()
		default:
		}
		if ready := a.Resident() - a.Used(); ready > a.Used()/16+extentSize+minReserve*PageSize || a.Used() >= 64<<20 && ready < lowWater*PageSize {
			t.Fatalf("%d bytes are ready with %d in use", ready, a.Used())
		}
	}
}

// TestFreePagesYieldToHeldMemory checks that pages which items have left do not stay resident while
// locks or stored results take their share of the limit, and that heaplimit knows what is resident.
func TestFreePagesYieldToHeldMemory(t *testing.T) {
	before := heaplimit.External()
	a := NewArena(16<<20, 0)
	check := func(most int64) {
		t.Helper()
		reported := heaplimit.External() - before
		if resident := inCore(t, a); resident > most || reported != resident {
			t.Errorf("%d bytes are resident and %d reported, want at most %d", resident, reported, most)
		}
	}
	for range 2 {
		a.hold(0)
		a.grow(1500)
		check(16 << 20)
		a.hold(15 << 20)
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
