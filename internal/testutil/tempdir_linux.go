package testutil

import (
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// TempDirsInMemory moves the temporary directories of a plain go test to /dev/shm, unless that is too small
// or TMPDIR is set. It is for a TestMain whose tests create many databases, each of which first writes and
// syncs megabytes of empty log. The soak runs the same tests on a disk, and benchmarks always use one.
func TempDirsInMemory() {
	const dir, needed = "/dev/shm", 2 << 30
	benchmarks := slices.ContainsFunc(os.Args, func(arg string) bool { // the flags are not parsed yet
		return strings.HasPrefix(arg, "-test.bench")
	})
	if Full() || benchmarks || os.Getenv("TMPDIR") != "" {
		return
	}
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil || unix.Access(dir, unix.W_OK) != nil {
		return
	}
	free := fs.Bavail * uint64(fs.Bsize)
	runsScripts := fs.Flags&unix.ST_NOEXEC == 0
	if free >= needed && runsScripts {
		os.Setenv("TMPDIR", dir)
	}
}
