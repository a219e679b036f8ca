package archive_test

import (
	"io"
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
)

// A base has the time of the shard whose clock is furthest ahead, and a restore cannot use it for an earlier time.
func TestRetentionKeepsABaseForTheCutoff(t *testing.T) {
	const cutoff = start + 1_000_000
	old := archive.Base{Time: start, Ended: start}
	ahead := archive.Base{Time: cutoff + 1, Ended: start}
	endedLate := archive.Base{Time: start, Ended: cutoff + 1}
	for _, c := range []struct {
		name  string
		bases []archive.Base
		want  string
	}{
		{"a base with a later time replaces none", []archive.Base{old, old, ahead}, "4-6 @2 @3"},
		{"a base that ended later replaces none", []archive.Base{old, old, endedLate}, "4-6 @2 @3"},
		{"bases with a later time do not stop retention", []archive.Base{old, ahead, ahead, ahead, old}, "10-10 @5"},
		{"a first base with a later time is deleted", []archive.Base{ahead, old}, "4-4 @2"},
	} {
		w, _ := newWriter(t)
		for _, base := range c.bases {
			w.Add(0, archivetest.Put("a", nil))
			w.Seal()
			base.Segment, base.Position = w.Open.Number, w.Open.Through
			base.Began, base.Stored = start, start
			testutil.Must(t, w.UploadBase(t.Context(), &base, w.Recipients, func(io.Writer) error { return nil }))
			w.Open.Base = base
			w.Seal()
		}
		_, err := w.Prune(t.Context(), archive.Cutoff{Server: cutoff, Archiver: cutoff})
		if got := outline(t, w.Database); err != nil || got != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.name, got, err, c.want)
		}
	}
}
