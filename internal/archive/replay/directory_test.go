package replay

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func restoreDirectory(t *testing.T, dir string, target Target) (*restored, error) {
	t.Helper()
	var backup bytes.Buffer
	result, err := RestoreDirectory(t.Context(), dir, &backup, Options{Target: target})
	if err != nil {
		if backup.Len() > 0 {
			t.Errorf("%d bytes were written before the error %v", backup.Len(), err)
		}
		return nil, err
	}
	return load(t, backup.Bytes(), result), nil
}

// wantDirectory restores each target. Its result is a content, or a part of an error.
func wantDirectory(t *testing.T, dir string, results map[Target]string) {
	t.Helper()
	for target, want := range results {
		r, err := restoreDirectory(t, dir, target)
		if part, fails := strings.CutPrefix(want, "error: "); fails != (err != nil) || fails && !strings.Contains(err.Error(), part) {
			t.Errorf("%v: got %v and %v, want %q", target, r, err, want)
		} else if !fails && r.content.String() != want {
			t.Errorf("%v has %q, want %q", target, r.content, want)
		}
	}
}

// copyDirectory copies the directory of an open database. It starts again if files appear or disappear meanwhile.
func copyDirectory(t *testing.T, dir string) string {
	to := t.TempDir()
	entries, err := os.ReadDir(dir)
	testutil.Must(t, err)
	for _, entry := range entries {
		data, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if errors.Is(err, os.ErrNotExist) || entry.Name() == "lock" { // a temporary file, or locked on Windows
			continue
		}
		testutil.Must(t, errors.Join(err, os.WriteFile(filepath.Join(to, entry.Name()), data, 0o600)))
	}
	after, err := os.ReadDir(dir)
	testutil.Must(t, err)
	if !slices.EqualFunc(entries, after, func(a, b os.DirEntry) bool { return a.Name() == b.Name() }) {
		return copyDirectory(t, dir)
	}
	return to
}

func TestDirectoryOfSingleNode(t *testing.T) {
	var now atomic.Int64
	config := weensydb.Config{Dir: t.TempDir(), Memcache: []string{"127.0.0.1:0"}, MaxItemSize: 1 << 10, SegmentSize: 16 << 10}
	config.Now = func() time.Time { return time.UnixMilli(now.Load()) }
	db := dbtest.Open(t, config)
	set := func(ms int64, value string) {
		now.Store(ms)
		testutil.Must(t, db.Set(t.Context(), "k", []byte(value)))
	}
	set(1000, "1")
	first, err := db.Position(t.Context())
	testutil.Must(t, err)
	set(2000, "2")
	wantDirectory(t, config.Dir, map[Target]string{{}: "error: " + wal.ErrInUse.Error()})
	testutil.Must(t, db.Close())
	db = dbtest.Open(t, config)
	testutil.Must(t, db.Snapshot(t.Context()))
	set(3000, "3")
	set(9000, "4")
	now.Store(10_000)
	testutil.Talk(t, testutil.Dial(t, db.MemcacheAddr()), "flush_all\r\n", "OK\r\n")
	wantDirectory(t, copyDirectory(t, config.Dir), map[Target]string{
		AtTime(1999): "error: a later snapshot", AtPosition(first): "error: a later snapshot",
		AtTime(2000): "k=2", AtTime(9999): "k=4", AtPosition(first + 2): "k=3", AtTime(10_000): "", {}: "",
		AtTime(10_001): "error: the log ends earlier", AtPosition(first + 5): "error: the log ends earlier",
	})

	set(4000, "5")
	set(11_000, "6")
	_, err = restoreDirectory(t, copyDirectory(t, config.Dir), AtTime(5000))
	refusal, _ := errors.AsType[*TargetError](err)
	if !errors.Is(err, ErrAmbiguousTime) || !slices.Equal(refusal.Candidates, []Candidate{{0, first + 2}, {0, first + 6}}) {
		t.Errorf("after a reset: %v, %+v", err, refusal)
	}
}

// entry has one record, whose time is so many seconds as its position.
func entry(index, term uint64, effect []byte) *pb.Entry {
	h := group.Header{Version: group.FirstVersion, First: index - 1, Records: 1}
	record := recordAt(1000*int64(h.First), effect)
	data := append(binary.AppendUvarint(h.AppendTo(nil), uint64(len(record))), record...)
	return &pb.Entry{Index: &index, Term: &term, Data: data}
}

// newMember returns the directory of a member that has stored each entry separately, the last with a commit index.
func newMember(t *testing.T, commit uint64, entries ...*pb.Entry) string {
	o := storage.Options{Dir: t.TempDir(), Memory: 16 << 20}
	_, err := storage.Init(o, "a:1")
	testutil.Must(t, err)
	s, err := storage.Open(o)
	testutil.Must(t, err)
	for i, e := range entries {
		state := group.HardState{Term: 9, Commit: 1}
		if i == len(entries)-1 {
			state.Commit = commit
		}
		s.Save(group.Write{Number: uint64(i + 1), State: state, Entries: []*pb.Entry{e}})
	}
	testutil.Must(t, s.Close())
	return o.Dir
}

func TestDirectoryOfMember(t *testing.T) {
	entries := []*pb.Entry{
		entry(2, 2, put("a", "1")), entry(3, 2, put("b", "replaced")), entry(4, 2, put("c", "replaced")),
		entry(3, 3, put("a", "2")), entry(4, 3, put("a", "3")), entry(5, 3, put("a", "last")),
	}
	wantDirectory(t, newMember(t, 4, entries...), map[Target]string{{}: "a=last"}) // it is the only voter

	addsVoter := &pb.Entry{Index: new(uint64(6)), Term: new(uint64(3)), Type: new(pb.EntryConfChangeV2)}
	dir := newMember(t, 4, append(entries, addsVoter)...)
	wantDirectory(t, dir, map[Target]string{
		AtPosition(2): "a=2", AtTime(2500): "a=2", {}: "a=3", AtPosition(4): "error: committed", AtTime(3001): "error: committed",
	})
	r, err := restoreDirectory(t, dir, Target{})
	if err != nil || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], "omitted") || r.info.Positions < 4 {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestDirectoryOfMemberWithoutItsSnapshot(t *testing.T) {
	dir := newMember(t, 2, entry(2, 2, put("a", "1")))
	snapshots, err := filepath.Glob(filepath.Join(dir, "*.snap"))
	testutil.Must(t, errors.Join(err, os.Remove(snapshots[0])))
	wantDirectory(t, dir, map[Target]string{{}: "error: its .snap file is missing"})
}

func TestDirectoryOfShard(t *testing.T) {
	first := shard.Catalog{Version: 1, Shards: []shard.Shard{{ID: 0}}}
	dir := newMember(t, 3, entry(2, 2, put("a", "1")), entry(3, 2, annotate(shard.CatalogKey, first.Encode())))
	if _, err := restoreDirectory(t, dir, Target{}); !errors.Is(err, ErrSharded) {
		t.Error(err)
	}
	wantDirectory(t, dir, map[Target]string{AtPosition(1): "a=1"})
}
