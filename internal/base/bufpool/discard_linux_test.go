package bufpool

import (
	"bytes"
	"os"
	"testing"
)

// TestDiscardStaysInsideBuffer relies on discarded pages reading as zeros.
func TestDiscardStaysInsideBuffer(t *testing.T) {
	page := os.Getpagesize()
	all := bytes.Repeat([]byte{1}, 8*page)
	from, to := page+100, 7*page-100
	if !discard(all[from:to]) || bytes.Count(all, []byte{0}) < 4*page {
		t.Error("the pages were not returned")
	}
	if bytes.IndexByte(all, 0) < from || bytes.LastIndexByte(all, 0) >= to {
		t.Error("memory outside the buffer was discarded")
	}
}
