//go:build unix

package arena

import (
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"

	"weensydb/internal/base/sys/heaplimit"
)

// mapping is memory from the system that the collector does not know. It is
// reserved in chunks, of which extents are made real one by one.
type mapping struct {
	chunks [][]byte
	rest   []byte // of the last chunk

	resident int64 // bytes, as reported to heaplimit
}

// account reports that pages are about to become resident, or were discarded if there are fewer than 0.
func (m *mapping) account(pages int) {
	n := int64(pages) * PageSize
	m.resident += n
	if n > 0 {
		heaplimit.Grow(n)
	} else if n < 0 {
		heaplimit.Shrink(-n)
	}
}

const (
	extentSize = extentPages * PageSize // bytes

	// chunkExtents is the most that is reserved at a time.
	chunkExtents = 64
)

var systemPageSize = unix.Getpagesize() // bytes

// extent returns zeroed memory, which is not resident yet: see populate. It reserves no more address space than
// the expected number of further extents needs, since the system may limit that.
func (m *mapping) extent(expected int) (*[extentPages]Page, error) {
	if len(m.rest) < extentSize && m.reserve(min(max(expected, 1), chunkExtents)) != nil {
		if err := m.reserve(1); err != nil {
			return nil, err
		}
	}
	m.account(extentPages)
	b := m.rest[:extentSize:extentSize]
	m.rest = m.rest[extentSize:]
	return (*[extentPages]Page)(unsafe.Pointer(unsafe.SliceData(b))), nil
}

// populate makes an extent resident, so that no request has to wait for its pages.
func populate(extent *[extentPages]Page) { touch(unsafe.Slice(&extent[0][0], extentSize)) }

// reserve gets another chunk, which takes no memory yet. Its extents begin where
// huge pages do.
func (m *mapping) reserve(extents int) error {
	chunkSize := uintptr(extents * extentSize)
	b, err := mmap(-1, 0, int(chunkSize)+extentSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return fmt.Errorf("the system refuses more memory or address space: %w", err)
	}
	m.chunks = append(m.chunks, b)
	begin := -uintptr(unsafe.Pointer(unsafe.SliceData(b))) % extentSize
	m.rest = b[begin : begin+chunkSize]
	adviseHugePages(b, true)
	return nil
}

// useHugePages sets whether the system may form new huge pages.
func (m *mapping) useHugePages(on bool) {
	for _, b := range m.chunks {
		adviseHugePages(b, on)
	}
}

// close gives all memory back.
func (m *mapping) close() {
	for _, b := range m.chunks {
		_ = unix.Munmap(b)
	}
	heaplimit.Shrink(m.resident)
	*m = mapping{}
}

// touch makes the system provide the pages of b. What they hold is not needed.
func touch(b []byte) {
	for i := 0; i < len(b); i += systemPageSize {
		b[i] = 0
	}
}

// These are variables so that tests can imitate other page sizes and limits.
var madvise, mmap = unix.Madvise, unix.Mmap

// discard returns b, which consists of whole system pages, to the system. If the
// system refuses, the memory merely stays resident.
func discard(b []byte) { _ = madvise(b, discardAdvice) }
