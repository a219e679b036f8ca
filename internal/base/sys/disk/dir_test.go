package disk

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

var must = testutil.Must

// enterTree changes to a new directory with a file and two symbolic links.
func enterTree(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no POSIX symbolic links")
	}
	t.Chdir(t.TempDir())
	must(t, os.MkdirAll("real/sub", 0o700))
	must(t, os.Symlink("real/sub", "link"))
	must(t, os.Symlink("unmounted", "dangling"))
	must(t, os.WriteFile("file", nil, 0o600))
}

// TestMakeDir checks that each directory is listed in its parent when that is synced.
func TestMakeDir(t *testing.T) {
	for path, want := range map[string][]string{
		"a": {"a"}, "a/": {"a"}, "a//": {"a"}, "./a": {"a"}, "a/.": {"a"},
		"a//b/c/":   {"a", "a/b", "a/b/c"},
		"a/../b":    {"a", "b"},
		"link/a":    {"real/sub/a"},
		"link/../a": {"real/a"},
		"link":      {"real/sub"},
	} {
		t.Run(path, func(t *testing.T) {
			enterTree(t)
			var durable []os.FileInfo
			must(t, makeDir(path, func(dir string) error {
				entries, err := os.ReadDir(dir)
				for _, e := range entries {
					info, err := e.Info()
					must(t, err)
					durable = append(durable, info)
				}
				return err
			}))
			for _, name := range want {
				info, err := os.Stat(name)
				must(t, err)
				if !slices.ContainsFunc(durable, func(i os.FileInfo) bool { return os.SameFile(i, info) }) {
					t.Errorf("the entry of %s was not synced", name)
				}
			}
			must(t, os.WriteFile(Join(Abs(path), "f"), nil, 0o600))
			must(t, os.Remove(want[len(want)-1]+"/f"))
		})
	}
}

func TestMakeDirRefuses(t *testing.T) {
	enterTree(t)
	for path, want := range map[string]string{
		"file": "not a directory", "file/a": "not a directory", "~/data": "shell", "": "no such file",
		"dangling": "link to unmounted", "dangling/": "link to unmounted", "dangling/a": "link to unmounted",
	} {
		if err := MakeDir(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", path, err, want)
		}
	}
}
