package archive_test

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
)

func TestProbe(t *testing.T) {
	for _, c := range []struct {
		name  string
		fault error // of reading a probe
		lasts time.Duration
		want  error
	}{
		{"a late object", fs.ErrNotExist, 3 * time.Second, nil},
		{"a lost object", fs.ErrNotExist, time.Hour, archive.ErrUnsuitable},
		{"an outage", archivetest.ErrDown, time.Hour, archivetest.ErrDown},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, began := new(archivetest.Memory), time.Now()
			m.SetFault(func(op, name string) error {
				if op == "open" && strings.Contains(name, "probe") && time.Since(began) < c.lasts {
					return c.fault
				}
				return nil
			})
			if err := archive.Prepare(t.Context(), m, false); !errors.Is(err, c.want) {
				t.Errorf("%s: the error is %v", c.name, err)
			}
			m.SetFault(nil)
			objects := m.Names("")
			testutil.Must(t, archive.Prepare(t.Context(), m, false))
			identities, err := archive.Identities(t.Context(), m)
			if !slices.Equal(m.Names(""), objects) || len(identities) > 0 || err != nil {
				t.Errorf("%s: a second start leaves %q, with the databases %q: %v", c.name, m.Names(""), identities, err)
			}
		})
	}
}

func TestDirectoryWithoutHardLinks(t *testing.T) {
	archive.DisableHardLinks(t)
	dir := archive.Dir(t.TempDir())
	for range 2 { // without an archive, and with one
		if err := archive.Prepare(t.Context(), dir, false); !errors.Is(err, archive.ErrUnconditional) {
			t.Errorf("without the flag, the error is %v", err)
		}
		testutil.Must(t, archive.Prepare(t.Context(), dir, true))
	}
	first := archivetest.NewWriter(t, archive.SingleWriter(dir), archivetest.Identity, start)
	addBases(first, 2)
	second := archivetest.NewWriter(t, archive.SingleWriter(dir), archivetest.Identity, start+1)
	data, err := second.Open.Seal(second.Recipients)
	testutil.Must(t, err)
	err = second.Append(t.Context(), &second.Open.Header, data)
	if got := outline(t, first.Database); !errors.Is(err, archive.ErrOtherWriter) || got != "1-4 @1 @2" {
		t.Errorf("a second writer ends with %v, and leaves %s", err, got)
	}
}

func TestVanishedMount(t *testing.T) {
	mount := filepath.Join(t.TempDir(), "mount")
	pinned := archive.Pin(archive.Dir(mount))
	w := archivetest.NewWriter(t, pinned, archivetest.Identity, start)
	addBases(w, 1)
	testutil.Must(t, os.Rename(mount, mount+".away"))
	for _, beneath := range []struct {
		what string
		make func() error
	}{
		{"nothing", func() error { return nil }},
		{"an empty directory", func() error { return os.Mkdir(mount, 0o700) }},
		{"another archive", func() error { return archive.Ensure(t.Context(), archive.Pin(archive.Dir(mount))) }},
	} {
		testutil.Must(t, beneath.make())
		before, _ := os.ReadDir(mount)
		_, listing := w.Last(t.Context())
		for _, err := range []error{
			listing, archive.Ensure(t.Context(), pinned), pinned.Create(t.Context(), segmentName(3), nil),
			w.SetVerified(t.Context(), time.Now()), pinned.Delete(t.Context(), "FORMAT"),
		} {
			if !errors.Is(err, archive.ErrVanished) {
				t.Errorf("with %s beneath, a request ends with %v", beneath.what, err)
			}
		}
		if after, _ := os.ReadDir(mount); len(after) != len(before) {
			t.Errorf("%s has become %v", beneath.what, after)
		}
	}
	testutil.Must(t, os.RemoveAll(mount))
	testutil.Must(t, os.Rename(mount+".away", mount))
	addBases(w, 1)
	if got := outline(t, w.Database); got != "1-4 @1 @2" {
		t.Errorf("once it is back, the archive has %s", got)
	}
}

func TestLostReplyLeavesNoBase(t *testing.T) {
	w, m := newWriter(t)
	m.SetFault(func(op, _ string) error { return map[string]error{"upload": archivetest.ErrLostReply}[op] })
	err := w.UploadBase(t.Context(), new(archive.Base), w.Recipients, func(io.Writer) error { return nil })
	if err == nil || len(m.Names("base/")) > 0 {
		t.Errorf("the upload ends with %v, and leaves %q", err, m.Names("base/"))
	}
}

func TestRetentionUnderALock(t *testing.T) {
	w, m := newWriter(t)
	var bases []archive.Base
	for range 4 {
		for range 200 {
			w.Seal()
		}
		bases = append(bases, addBases(w, 1)...)
	}
	interrupted := archive.Base{Segment: bases[3].Segment}
	testutil.Must(t, w.UploadBase(t.Context(), &interrupted, w.Recipients, func(io.Writer) error { return nil }))
	for _, c := range []struct {
		what        string
		lockedFrom  int // the number of a segment
		old, pruned int // the index of the newest old base, and the number of deleted ones
		want        string
		fails       bool
	}{
		{"nothing is old yet", 1, -1, 0, "1-808 @1 @2 @3 @4", false},
		{"all is locked", 1, 3, 0, "1-808 @1 @2 @3 @4", true},
		{"the first segments are free", 50, 3, 0, "50-808 @1 @2 @3 @4", true},
		{"one base is free", 250, 3, 1, "250-808 @2 @3 @4", true},
		{"the lock is shorter than the retention", 700, 2, 1, "606-808 @3 @4", false},
	} {
		var refused atomic.Int32
		m.SetFault(func(op, name string) error {
			if op == "delete" && filepath.Base(name) >= filepath.Base(segmentName(c.lockedFrom)) {
				refused.Add(1)
				return fs.ErrPermission
			}
			return nil
		})
		cutoff := archive.Cutoff{Archiver: math.MaxInt64}
		if c.old >= 0 {
			cutoff.Server = bases[c.old].Ended
		}
		pruned, err := w.Prune(t.Context(), cutoff)
		if got := outline(t, w.Database); got != c.want || pruned != c.pruned || (err != nil) != c.fails || refused.Load() > 40 {
			t.Errorf("%s: %s remains of %d bases fewer, after %d refusals: %v", c.what, got, pruned, refused.Load(), err)
		}
	}
}

// Pruning must not fail because a restore is reading, which is the default on Windows.
func TestDirDeletesAnOpenFile(t *testing.T) {
	dir := archive.Dir(t.TempDir())
	testutil.Must(t, dir.Create(t.Context(), "name", []byte("data")))
	reader, err := dir.Open(t.Context(), "name", 0, archivetest.ToEnd)
	testutil.Must(t, err)
	defer reader.Close()
	testutil.Must(t, dir.Delete(t.Context(), "name"))
	if data, err := io.ReadAll(reader); string(data) != "data" || err != nil {
		t.Errorf("the reader gets %q, %v", data, err)
	}
}
