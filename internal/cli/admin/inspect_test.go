package admin

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/session"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// TestVerdict: what else can be said of a log.
func TestVerdict(t *testing.T) {
	damage := func(file string) error { return &wal.DamageError{File: file, Offset: 7, Reason: "why"} }
	for _, c := range []struct {
		err  error
		want string
	}{
		{nil, "whole: 2 records in 1 batch"},
		{errors.Join(damage("a"), damage("b")), "damaged: a at byte 7: why; b at byte 7: why"},
		{fmt.Errorf("record 3: %w", store.ErrRecord), "damaged: record 3: " + store.ErrRecord.Error()},
		{fmt.Errorf("%w: a has version 2", wal.ErrVersion), "not readable: stable: the data format is newer than this version supports: a has version 2"},
		{syscall.EIO, "not readable: " + syscall.EIO.Error()},
	} {
		if got := verdict(&wal.Inspection{Recovery: wal.Recovery{Records: 2, Batches: 1}}, c.err); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

// TestDumpRefuses: a record that no database of this version has written.
func TestDumpRefuses(t *testing.T) {
	d := &dump{silent: true}
	for _, r := range []wal.Record{{Kind: store.RecordKind + 1}, {Kind: store.RecordKind, Stream: 1}, {Kind: store.RecordKind, Payload: []byte{1, 99}}} {
		if err := d.record(wal.Entry{Record: r}); err == nil || d.failed != nil {
			t.Errorf("%+v: %v, %v", r, err, d.failed)
		}
	}
}

func TestInspectWarnsOfMissingSegments(t *testing.T) {
	for _, torn := range []int64{0, 40} {
		in := &wal.Inspection{Recovery: wal.Recovery{MayLackSegments: true, Cut: wal.Cut{Bytes: torn}}}
		var stderr strings.Builder
		err := remark((&session.Session{Stderr: &stderr}), new(dump), in, nil)
		if got := stderr.String(); err != nil || !strings.Contains(got, "may be missing") || strings.Contains(got, "torn tail") != (torn > 0) {
			t.Errorf("%d torn bytes: %q, %v", torn, got, err)
		}
	}
}
