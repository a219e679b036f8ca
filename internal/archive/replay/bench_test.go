package replay

import (
	"flag"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

var keepArchives = flag.String("archives", "", "directory in which BenchmarkRestore leaves its archives, to measure the command")

// writeLarge stores n items of 100 bytes. Short-lived ones are written to the log at 40,000 a second, and expire
// after one. Of lasting ones, half are in the base.
func writeLarge(b *testing.B, dir string, n int, shortLived bool) *history {
	testutil.Must(b, archive.Prepare(b.Context(), archive.Dir(dir), false))
	h := newDatabase(b, archive.Dir(dir), 1)
	now := int64(1000)
	item := func(i int) []byte {
		expiry := store.Never
		if shortLived {
			expiry = now + 1000
		}
		return putUntil(fmt.Sprint("session:", i), strings.Repeat(fmt.Sprintf("%020d", i), 5), expiry)
	}
	inBase := n / 2
	if shortLived {
		inBase = 0
	}
	h.newRun(uint64(inBase))
	h.upload(store.Image{Position: h.position, Clock: now}, now, func(write func([]byte) error) (err error) {
		var block []byte
		for i := 0; i < inBase && err == nil; i++ {
			if block = appendItem(block, uint64(i+1), item(i)); len(block) > blockSize || i == inBase-1 {
				err = write(block)
				block = block[:0]
			}
		}
		return err
	})
	for i := inBase; i < n; i++ {
		if h.log(0, now, item(i))%40_000 == 0 {
			now += 1000
			h.seal(now)
		}
	}
	h.seal(now + 1000)
	return h
}

// BenchmarkRestore shows that the time per item does not depend on their number.
func BenchmarkRestore(b *testing.B) {
	for _, kind := range []string{"lasting", "short-lived"} {
		for _, millions := range []int{1, 3, 10} {
			name := fmt.Sprintf("%s-%dM", kind, millions)
			b.Run(name, func(b *testing.B) {
				dir := b.TempDir()
				if *keepArchives != "" {
					dir = *keepArchives + "/" + name
				}
				n := millions * 1_000_000
				h := writeLarge(b, dir, n, kind == "short-lived")
				o := Options{Now: time.UnixMilli(year), Resources: Resources{Memory: 128 << 20, TempDir: b.TempDir()}}
				for b.Loop() {
					_, err := Restore(b.Context(), []*archive.Database{h.Database}, io.Discard, o)
					testutil.Must(b, err)
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/item")
			})
		}
	}
}
