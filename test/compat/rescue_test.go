//go:build integration

package compat

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"weensydb/internal/testutil/clitest"
)

// TestRescue writes a backup from the directories of each release.
func TestRescue(t *testing.T) {
	eachRelease(t, func(t *testing.T, release string) {
		names := []string{"clean", "killed", "killed-no-snapshot", "member"}
		if release == version1 {
			names = names[:3]
		}
		for _, name := range names {
			t.Run(name, func(t *testing.T) {
				dir := extract(t, release, name)
				before := readFiles(t, dir)
				backup := clitest.Succeed(t, "", "archive", "restore", dir, "-", "--latest")
				if !reflect.DeepEqual(readFiles(t, dir), before) {
					t.Error("the directory has changed")
				}
				restored := t.TempDir()
				clitest.Succeed(t, backup, "restore", "-", restored)
				checkItems(t, open(t, restored), true)
			})
		}
	})
}

func TestRescueRefusesShards(t *testing.T) {
	for _, name := range []string{"shards/0", "shards/1"} {
		if o := clitest.Invoke(t, "", "archive", "restore", extract(t, version6, name), "-", "--latest"); o.Code != 1 || o.Stdout != "" {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

func readFiles(t *testing.T, dir string) map[string][]byte {
	entries, err := os.ReadDir(dir)
	must(t, err)
	files := map[string][]byte{}
	for _, entry := range entries {
		files[entry.Name()], err = os.ReadFile(filepath.Join(dir, entry.Name()))
		must(t, err)
	}
	return files
}
