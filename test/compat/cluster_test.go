package compat

import (
	"errors"
	"testing"

	"weensydb"
	"weensydb/internal/cluster/storage"
	"weensydb/stable"
)

// TestConversion turns directories of version 1 into clusters.
func TestConversion(t *testing.T) {
	for _, name := range []string{"clean", "killed", "killed-no-snapshot"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := fixtureDir(t, name)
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
