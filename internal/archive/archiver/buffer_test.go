package archiver

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/backend/logpage"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func TestBufferOfSmallRecordsStandsForBoundedLog(t *testing.T) {
	testutil.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		const batchHeader = 40 // a single client's record has one to itself
		data := (&store.Record{Now: 1, Effects: []store.Effect{{Kind: store.Remove, Key: []byte("k")}}}).AppendTo(nil)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		b := newBuffer(archive.Header{}, nil)
		var page logstream.Page
		for b.awaitRoom(ctx) {
			page.Records = page.Records[:0]
			for range 1000 {
				page.Cursor.Position++
				page.Records = append(page.Records, logpage.Record{Position: page.Cursor.Position, Data: data})
			}
			testutil.Must(t, b.addPage(page))
			if log := int(page.Cursor.Position) * (batchHeader + len(data)); log > bufferBytes {
				t.Fatalf("the buffer stands for %d bytes of log", log)
			}
		}
		if len(b.queue) == 0 {
			t.Error("the buffer is full, but has no segment to store")
		}
	})
}
