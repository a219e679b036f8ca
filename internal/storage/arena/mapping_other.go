//go:build !unix

package arena

// mapping is memory from the runtime. It holds no pointers, so the collector
// does not look into it.
type mapping struct{}

func (*mapping) extent(int) (*[extentPages]Page, error) { return new([extentPages]Page), nil }

func populate(*[extentPages]Page) {}

// account does nothing: the garbage collector already counts this memory.
func (*mapping) account(int) {}

func (*mapping) close() {}

func (*mapping) useHugePages(bool) {}

// systemPageSize is irrelevant here, since discard releases nothing.
const systemPageSize = PageSize

func reuse([]byte) {}

// discard does nothing: free pages are kept for reuse.
func discard([]byte) {}
