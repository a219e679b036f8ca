//go:build integration

package compat

import (
	"errors"
	"testing"

	"weensydb"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil/clitest"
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

// TestMember recovers the member that each release creates.
func TestMember(t *testing.T) {
	sinceVersion2(t, func(t *testing.T, release string) {
		dir := extract(t, release, "member")
		run(t, "", current, "verify", dir)
		run(t, "", current, "inspect", "--records", dir)
		run(t, "", current, "cluster", "recover", "--dir", dir, "--memory=16M") // it applies the log
		checkMember(t, dir)
	})
}

// checkMember verifies the snapshot of a member, through a backup.
func checkMember(t *testing.T, dir string) {
	if _, err := weensydb.Open(weensydb.Config{Dir: dir}); !errors.Is(err, wal.ErrMember) {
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
	_, err = wal.RestoreTo(wal.RestoreOptions{Dir: restored}, backup)
	must(t, err)
	checkDirectory(t, restored)
}

// TestClusterKey checks that a key file still yields the same key.
func TestClusterKey(t *testing.T) { sinceVersion2(t, checkClusterKey) }

func checkClusterKey(t *testing.T, release string) {
	got := loadKey(t, release).Fingerprints()[0]
	if want := fixtureFile(t, release, "cluster.fingerprint"); got != want {
		t.Errorf("fingerprint %s, want %s", got, want)
	}
}

func loadKey(t *testing.T, release string) *transport.Key {
	key, err := transport.LoadKey(clitest.InputFile(t, fixtureFile(t, release, "cluster.key")))
	must(t, err)
	return key
}
