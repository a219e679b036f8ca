package archivetest

import (
	"io"
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// Identity is that of a Writer's database, by default.
const Identity = "00000000000000aa"

// A Writer fills an archive without a server.
type Writer struct {
	*archive.Database
	Recipients archive.Recipients
	Open       *archive.Builder // the next segment
	Now        int64            // the time of records and marks, in Unix ms

	t testing.TB
}

// NewWriter begins the first run of a database.
func NewWriter(t testing.TB, s archive.Store, identity string, now int64) *Writer {
	testutil.Must(t, archive.Ensure(t.Context(), s))
	w := &Writer{Database: &archive.Database{Store: s, Identity: identity}, Now: now, t: t}
	w.Open = &archive.Builder{Header: archive.Header{Identity: identity, Number: 1, Run: 1, Began: now}}
	return w
}

// Add appends a record at the next position.
func (w *Writer) Add(shard int, effects ...store.Effect) {
	w.t.Helper()
	w.Open.Through++
	record := store.Record{Now: w.Now, Effects: effects}
	testutil.Must(w.t, w.Open.Add(archive.Record{Position: w.Open.Through, Shard: shard, Data: record.AppendTo(nil)}))
}

// Seal lets a second pass, and stores the segment.
func (w *Writer) Seal() *archive.Header {
	w.t.Helper()
	w.Now += 1000
	w.Open.Complete = archive.Mark{Time: w.Now, Position: w.Open.Through}
	data, err := w.Open.Seal(w.Recipients)
	testutil.Must(w.t, err)
	header := w.Open.Header
	testutil.Must(w.t, w.Append(w.t.Context(), &header, data))
	w.Open = &archive.Builder{Header: header.Next()}
	return &header
}

// Base stores bytes as a base at the current position, and a segment that names it.
func (w *Writer) Base(backup []byte) archive.Base {
	w.t.Helper()
	b := archive.Base{Segment: w.Open.Number, Position: w.Open.Through, Began: w.Now, Time: w.Now, Ended: w.Now, Stored: w.Now}
	testutil.Must(w.t, w.UploadBase(w.t.Context(), &b, w.Recipients, func(to io.Writer) error {
		_, err := to.Write(backup)
		return err
	}))
	w.Open.Base = b
	w.Seal()
	return b
}

// Gap begins a new run.
func (w *Writer) Gap(cause string) {
	h := &w.Open.Header
	*h = archive.Header{Identity: h.Identity, Number: h.Number, Run: h.Number, Began: w.Now, Cause: cause, After: h.Through + 10, Through: h.Through + 10}
}

// Put returns the effect that stores a value.
func Put(key string, value []byte) store.Effect {
	effect := store.Annotation(key, value)
	effect.Kind, effect.FreshCAS = store.Put, true
	return effect
}
