//go:build unix

package store

import (
	"testing"

	"weensydb/internal/storage/lock"
)

// putRecord is the record of a set of key n to 100 bytes.
func putRecord(n int) []byte {
	e := Effect{Kind: Put, Key: benchKey(new([16]byte), n), Item: Item{ID: uint64(n + 1), Flags: 7}, FreshCAS: true}
	e.parts[0].bytes = make([]byte, 100)
	return (&Record{Now: benchNow, Effects: []Effect{e}}).AppendTo(nil)
}

func BenchmarkReplay(b *testing.B) {
	records := make([][]byte, 1024)
	for n := range records {
		records[n] = putRecord(n)
	}
	t, release := benchTable(b, 0, 0)
	defer release()
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		if err := t.Replay(uint64(n+1), records[n%len(records)]); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkParseRecord(b *testing.B) {
	grant := lock.Effect{Kind: lock.Grant, Names: []string{"printer"}, TTL: 10_000, ID: "owner"}
	run := func(name string, record []byte) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := ParseRecord(record); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	run("put", putRecord(1))
	run("grant", (&Record{Now: benchNow, Effects: []Effect{{Kind: Kind(grant.Kind), Lock: &grant}}}).AppendTo(nil))
}
