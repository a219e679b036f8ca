package dsm

import (
	"bytes"
	"encoding/binary"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil/dbtest"
)

var scanned uint64

//go:noinline
func scan(mem []byte) error {
	var sum uint64
	for ; len(mem) >= 8; mem = mem[8:] {
		sum += binary.LittleEndian.Uint64(mem)
	}
	scanned = sum
	return nil
}

func benchRegion(b *testing.B, data []byte) *Region {
	db := dbtest.Open(b, weensydb.Config{Dir: b.TempDir(), Memcache: []string{"127.0.0.1:0"}})
	r := newRegion(b, openClient(b, client.Config{Addr: db.MemcacheAddr()}), len(data))
	_, err := r.WriteAt(data, 0)
	must(b, err)
	return r
}

// BenchmarkScan sums 1 MiB in a View and in a plain slice, in turns.
func BenchmarkScan(b *testing.B) {
	plain := bytes.Repeat([]byte{1}, 1<<20)
	r, ctx := benchRegion(b, plain), b.Context()
	must(b, r.View(ctx, scan))
	var inView, inSlice time.Duration
	for b.Loop() {
		start := time.Now()
		err := r.View(ctx, scan)
		between := time.Now()
		scan(plain)
		inView, inSlice = inView+between.Sub(start), inSlice+time.Since(between)
		must(b, err)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(inView)/float64(b.N), "ns/view")
	b.ReportMetric(float64(inSlice)/float64(b.N), "ns/slice")
	b.ReportMetric(float64(inView)/float64(inSlice), "view/slice")
}

// BenchmarkByte reads or changes one byte, over loopback and with an fsync for each change.
func BenchmarkByte(b *testing.B) {
	r, ctx := benchRegion(b, make([]byte, PageSize)), b.Context()
	read := func(mem []byte) error { scanned += uint64(mem[0]); return nil }
	b.Run("View", func(b *testing.B) {
		for b.Loop() {
			if err := r.View(ctx, read); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("Update", func(b *testing.B) {
		for b.Loop() {
			must(b, r.Update(ctx, increment(0)))
		}
	})
}
