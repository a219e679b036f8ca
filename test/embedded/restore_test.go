package embedded

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func TestClientHasTheMethodsOfDB(t *testing.T) {
	onlyEmbedded := []string{"Err", "Failed", "MaxConns", "MemcacheAddr", "Serve", "ServeWeensy", "WeensyAddr"}
	methods := func(v reflect.Value) map[string]reflect.Type {
		types := map[string]reflect.Type{}
		for m, bound := range v.Methods() {
			types[m.Name] = bound.Type()
		}
		return types
	}
	embedded, remote := methods(reflect.ValueOf(new(weensydb.DB))), methods(reflect.ValueOf(new(client.Client)))
	for _, name := range onlyEmbedded {
		remote[name] = embedded[name]
	}
	for _, set := range []map[string]reflect.Type{embedded, remote} {
		for name := range set {
			if embedded[name] == nil || embedded[name] != remote[name] {
				t.Errorf("%s is %v in a DB, and %v in a Client", name, embedded[name], remote[name])
			}
		}
	}
}

// smallBackup has the item "key", a message in "jobs", and a pending flush.
func smallBackup(t *testing.T) []byte {
	db := dbtest.Open(t, weensydb.Config{InMemory: true, Memcache: []string{"127.0.0.1:0"}})
	must(t, db.Set(t.Context(), "key", []byte("value")))
	must(t, db.Mailbox("jobs").Send(t.Context(), []byte("job")))
	testutil.Talk(t, testutil.Dial(t, db.MemcacheAddr()), "flush_all 1000\r\n", "OK\r\n")
	var backup bytes.Buffer
	must(t, db.Backup(t.Context(), &backup))
	return backup.Bytes()
}

func TestRestore(t *testing.T) {
	ctx, dir := t.Context(), filepath.Join(t.TempDir(), "new", "data")
	backup := smallBackup(t)
	must(t, weensydb.Restore(ctx, dir, bytes.NewReader(backup)))
	db := openEmbedded(t, weensydb.Config{Dir: dir, Now: afterFlush})
	if item, err := db.Get(ctx, "key"); string(item.Value) != "value" {
		t.Errorf("the item is %+v, %v", item, err)
	}
	if body, err := db.Mailbox("jobs").TryReceive(ctx); string(body) != "job" {
		t.Errorf("the message is %q, %v", body, err)
	}
}

func afterFlush() time.Time { return time.Now().Add(time.Hour) }

// filesIn returns the paths of all files and directories below dir.
func filesIn(t *testing.T, dir string) (paths []string) {
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, _ fs.DirEntry, err error) error {
		paths = append(paths, path)
		return err
	}))
	return paths[1:]
}

func TestRestoreKeepsExistingData(t *testing.T) {
	ctx, backup := t.Context(), smallBackup(t)
	database, other := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(filepath.Join(other, "notes"), nil, 0o600))
	db := openEmbedded(t, weensydb.Config{Dir: database})
	must(t, db.Set(ctx, "key", []byte("newer")))
	for _, dir := range []string{other, database, database} { // the database is open, and then closed
		if err := weensydb.Restore(ctx, dir, bytes.NewReader(backup)); !errors.Is(err, fs.ErrExist) {
			t.Errorf("%s: %v", dir, err)
		}
		if dir == database {
			must(t, db.Close())
		}
	}
	for _, dir := range []string{"", filepath.Join(other, "notes")} {
		if weensydb.Restore(ctx, dir, bytes.NewReader(backup)) == nil {
			t.Errorf("restored to %q", dir)
		}
	}
	if files := filesIn(t, other); !slices.Equal(files, []string{"notes"}) {
		t.Errorf("the other directory has %q", files)
	}
	if item, err := openEmbedded(t, weensydb.Config{Dir: database}).Get(ctx, "key"); string(item.Value) != "newer" {
		t.Errorf("the item is %+v, %v", item, err)
	}
}

func TestFailedRestoreLeavesNothing(t *testing.T) {
	backup, parent := smallBackup(t), t.TempDir()
	invalid := [][]byte{append(slices.Clone(backup), 0)}
	for at := 0; at < len(backup); at += 13 {
		corrupt := slices.Clone(backup)
		corrupt[at] ^= 1
		invalid = append(invalid, backup[:at], corrupt)
	}
	for i, b := range invalid {
		for _, dir := range []string{parent, filepath.Join(parent, "new", "data")} {
			err := weensydb.Restore(t.Context(), dir, bytes.NewReader(b))
			if files := filesIn(t, parent); err == nil || len(files) > 0 {
				t.Fatalf("backup %d has left %q: %v", i, files, err)
			}
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := weensydb.Restore(ctx, parent, bytes.NewReader(backup))
	if files := filesIn(t, parent); !errors.Is(err, context.Canceled) || len(files) > 0 {
		t.Errorf("a canceled restore has left %q: %v", files, err)
	}
}

func TestRestoreMutants(t *testing.T) {
	testutil.CatchMutants(t, "../../internal", []testutil.Mutant{{
		Name: "a pending flush is restored", Test: "TestRestore", File: "engine/restore.go",
		Old: "image, err := store.ParseImage(meta)", New: "if active { return meta, nil }; image, err := store.ParseImage(meta)",
	}, {
		Name: "a refusal leaves a lock file", Test: "TestRestoreKeepsExistingData", File: "storage/wal/snapshot_restore.go",
		Old: "(newDir(path))); err != nil", New: "(newDir(path))); err != nil && !active",
	}, {
		Name: "an earlier mark is removed", Test: "TestFailedRestoreKeepsAnEarlierMark", File: "storage/wal/snapshot_restore.go",
		Old: "return !missing(file)", New: "return !missing(file) && !active",
	}})
}

// TestFailedRestoreKeepsAnEarlierMark: a directory in which a restore was interrupted must not open as an empty
// database.
func TestFailedRestoreKeepsAnEarlierMark(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "snapshot.tmp"), nil, 0o600))
	if weensydb.Restore(t.Context(), dir, bytes.NewReader(nil)) == nil {
		t.Fatal("restored an empty file")
	}
	if db, err := weensydb.Open(weensydb.Config{Dir: dir}); err == nil {
		db.Close()
		t.Error("the directory opens")
	}
}
