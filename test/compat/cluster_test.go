package compat

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"weensydb"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
	"weensydb/stable"
)

// TestConversion turns directories of version 1 into clusters.
func TestConversion(t *testing.T) { eachRelease(t, checkConversion) }

func checkConversion(t *testing.T, release string) {
	for _, name := range []string{"clean", "killed", "killed-no-snapshot"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := extract(t, release, name)
			_, err := storage.Init(storage.Options{Dir: dir}, "127.0.0.1:1")
			must(t, err)
			checkMember(t, dir)
		})
	}
}

// checkMember verifies the snapshot of a member, through a backup.
func checkMember(t *testing.T, dir string) {
	if _, err := weensydb.Open(weensydb.Config{Dir: dir}); !errors.Is(err, stable.ErrMember) {
		t.Fatal("a single node opens the directory of a member:", err)
	}
	s, err := storage.Open(storage.Options{Dir: dir})
	must(t, err)
	defer s.Close()
	if c := s.Newest().Cursor; c.Position < lastPosition || c.NextID <= lastID {
		t.Errorf("%+v would reuse numbers", c)
	}
	backup, err := s.OpenBackup()
	must(t, err)
	defer backup.Close()
	restored := t.TempDir()
	_, err = stable.RestoreTo(stable.RestoreOptions{Dir: restored}, backup)
	must(t, err)
	checkDirectory(t, restored)
}

// TestClusterKey checks that a key file still yields the same key.
func TestClusterKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(path, []byte(fixtureFile(t, version2, "cluster.key")), 0o600))
	key, err := transport.LoadKey(path)
	must(t, err)
	if want := fixtureFile(t, version2, "cluster.fingerprint"); key.Fingerprints()[0] != want {
		t.Errorf("fingerprint %s, want %s", key.Fingerprints()[0], want)
	}
}
