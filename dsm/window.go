package dsm

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"unsafe"
)

// A window is private memory of a region's size, into which copies of pages are mapped on demand.
// Any other part of it faults. It is mapped in units: the pages of this machine.
type window struct {
	mem    []byte // rounded up to whole units
	size   int
	unit   int // in pages
	access Access
	pages  map[int]*page // what each mapped page was filled with
	faults int           // how many ranges were mapped

	epoch, generation uint64 // of the cache, when a View's window was last brought up to date
}

func (r *Region) newWindow(access Access) (*window, error) {
	units := (r.pages() + r.unit - 1) / r.unit
	mem, err := reserve(units * r.unit * PageSize)
	if err != nil {
		return nil, err
	}
	return &window{mem: mem, size: r.size, unit: r.unit, access: access, pages: map[int]*page{}}, nil
}

func address(mem []byte) uintptr { return uintptr(unsafe.Pointer(unsafe.SliceData(mem))) }

func (w *window) page(n int) []byte { return w.mem[n*PageSize:][:PageSize] }

// Results of run that are no page.
const (
	noFault      = -1 // the function has returned, and has seen all that it touched
	unknownFault = -2 // it may have recovered from a fault in any page
)

// run calls f on the memory. If f faults in it, run returns the number of the page, even if f has recovered.
func (w *window) run(f func(mem []byte) error) (fault int, err error) {
	last, outer := lastFault(), noAddress
	if last != nil {
		outer, *last = *last, noAddress
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		reason, at := recover(), uintptr(0)
		if last != nil {
			at = *last
		} else if access, ok := reason.(faultError); ok {
			at = access.Addr()
		}
		offset := at - address(w.mem)
		inside := offset < uintptr(len(w.mem))
		if last != nil && (inside || at == noAddress) {
			*last = outer // for a function that has called this one
		}
		switch {
		case inside:
			fault, err = int(offset/PageSize), nil
		case at != noAddress && len(w.pages)*PageSize < w.size: // such as a nil pointer, which replaces the address
			fault, err = unknownFault, nil
		case reason != nil:
			panic(reason)
		}
	}()
	return noFault, f(w.mem[:w.size:w.size])
}

// A faultError is the panic of a fault.
type faultError interface {
	runtime.Error
	Addr() uintptr
}

// complete runs f on a window that no other call uses, until it returns. It gives the pages that f has seen,
// and f's own error as result.
func (w *window) complete(ctx context.Context, c *cache, f func(mem []byte) error) (s snapshot, result, err error) {
	for numbers := slices.Collect(maps.Keys(w.pages)); ctx.Err() == nil; w.faults++ {
		if s, err = c.read(ctx, numbers); err == nil {
			err = w.fill(s.pages) // which undoes the writes of the previous run
		}
		if err != nil {
			return s, nil, err
		}
		fault, result := w.run(f)
		if fault == noFault {
			return s, result, nil
		} else if w.pages[fault] != nil {
			return s, nil, writeFault(fault)
		}
		numbers = append(numbers, w.missing(c, fault, w.faults)...)
	}
	return s, nil, ctx.Err()
}

func writeFault(page int) error {
	return fmt.Errorf("%w: the function wrote to page %d", ErrReadOnly, page)
}

const (
	// readAheadAfter is how many adjacent units indicate a scan.
	readAheadAfter = 4

	// faultsPerDoubling is how many faults of one call double the minimum range of the next ones.
	// That bounds the restarts of a function, and the kernel's entries for its window, at a few thousand.
	faultsPerDoubling = 128

	// localFaults is for how many faults of one call a page with a copy causes no read-ahead from the home.
	localFaults = 1024
)

// missing returns the pages to map after a fault in a page, which followed so many others in this
// call. A scan doubles its range each time, because each fault restarts it.
func (w *window) missing(c *cache, fault, earlier int) []int {
	if fault == unknownFault {
		return w.unmapped(0, len(w.mem)/PageSize)
	}
	mapped := func(unit int) bool { return w.pages[unit*w.unit] != nil }
	at, before, after := fault/w.unit, 0, 0
	for mapped(at - before - 1) {
		before++
	}
	for mapped(at + after + 1) {
		after++
	}
	block := 1 << min(earlier/faultsPerDoubling, 20)
	first := at / block * block
	end := first + block
	if before >= readAheadAfter {
		end = max(end, at+before)
	} else if after >= readAheadAfter {
		first = max(0, min(first, at+1-after))
	}
	if cached := func(unit int) bool { return c.has(unit*w.unit, (unit+1)*w.unit) }; earlier < localFaults && cached(at) {
		low, high := at, at+1
		for low > first && cached(low-1) {
			low--
		}
		for high < end && cached(high) {
			high++
		}
		first, end = low, high
	}
	return w.unmapped(first*w.unit, end*w.unit)
}

// unmapped returns the pages of a range that are not mapped yet.
func (w *window) unmapped(first, end int) (numbers []int) {
	for n := first; n < end && n*PageSize < w.size; n++ {
		if w.pages[n] == nil {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// fill maps pages. A unit that is not mapped yet must be given whole.
func (w *window) fill(pages map[int]*page) error {
	for numbers := slices.Sorted(maps.Keys(pages)); len(numbers) > 0; {
		count := 1 // of the pages in adjacent units, which one system call covers
		for count < len(numbers) && numbers[count]/w.unit <= numbers[count-1]/w.unit+1 {
			count++
		}
		unitSize := w.unit * PageSize
		span := w.mem[numbers[0]/w.unit*unitSize : (numbers[count-1]/w.unit+1)*unitSize]
		if w.access == ReadOnly || slices.ContainsFunc(numbers[:count], func(n int) bool { return w.pages[n] == nil }) {
			if err := protect(span, ReadWrite); err != nil {
				return err
			}
		}
		for _, n := range numbers[:count] {
			copy(w.page(n), pages[n].data)
			w.pages[n] = pages[n]
		}
		if w.access == ReadOnly {
			if err := protect(span, ReadOnly); err != nil {
				return err
			}
		}
		numbers = numbers[count:]
	}
	return nil
}
