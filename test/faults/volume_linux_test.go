//go:build integration

package faults

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func runTool(t *testing.T, name string, args ...string) {
	t.Helper()
	testutil.Output(t, exec.Command(name, args...))
}

// mountImage mounts a new file system of 256 MiB, and returns its path.
func mountImage(t *testing.T, kind, options string, mkfsArgs ...string) string {
	t.Helper()
	testutil.NeedTools(t, "mkfs."+kind)
	if os.Geteuid() != 0 {
		testutil.Lacks(t, "root, to mount an image of "+kind)
	}
	image, path := filepath.Join(t.TempDir(), "image"), t.TempDir()
	runTool(t, "truncate", "-s", "256M", image)
	runTool(t, "mkfs."+kind, append(mkfsArgs, "-q", image)...)
	if out, err := exec.Command("mount", "-o", options, image, path).CombinedOutput(); err != nil {
		t.Skipf("this test needs %s and loop devices in the kernel: %s", kind, out)
	}
	t.Cleanup(func() { syscall.Unmount(path, syscall.MNT_DETACH) })
	return path
}

func mountBtrfs(t *testing.T) *smallDisk {
	t.Helper()
	// Without metadata_ratio, or on a smaller volume, the filler leaves only 8 MiB for metadata. Linux 6.18 then
	// cannot create any file, even after the filler has been removed.
	path := mountImage(t, "btrfs", "loop,commit=300,metadata_ratio=1", "-m", "single")
	return &smallDisk{t, path, filepath.Join(path, "filler")}
}

// storeNoise stores n values of 100 KB, under k0, k1 and so on.
func storeNoise(t *testing.T, s *served, n int) map[string]string {
	t.Helper()
	stored := map[string]string{}
	c := call(t, s.memcache)
	for i := range n {
		key, value := fmt.Sprint("k", i), noise(100_000)
		c.want(fmt.Sprintf("set %s 0 0 %d\r\n%s\r\n", key, len(value), value), "STORED")
		stored[key] = value
	}
	return stored
}

// TestFullBtrfs also runs with a file system snapshot, after which no block can be
// overwritten in place.
func TestFullBtrfs(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	for _, shared := range clitest.Sample([]bool{false, true}) {
		t.Run(fmt.Sprint("shared=", shared), func(t *testing.T) {
			d := mountBtrfs(t)
			dir := filepath.Join(d.path, "data")
			s := startServer(t, dir)
			storeNumbers(t, s, dir)
			stored := storeNoise(t, s, 3)
			if shared {
				runTool(t, "btrfs", "subvolume", "snapshot", d.path, filepath.Join(d.path, "copy"))
			}
			for range 3 { // a sync releases reservations
				d.fill()
				runTool(t, "sync", "-f", d.path)
			}
			if !shared {
				wantReserved(t, filepath.Join(dir, "0000000000000002.log"))
			}
			s.Expect(`WARN.*writes are refused`)
			const set = "set more 0 0 4\r\nmore\r\n"
			for _, end := range []func(){func() { s.kill() }, func() { s.stop() }} {
				call(t, s.memcache).want(set, outOfSpace)
				wantAll(t, s, stored)
				clitest.Succeed(t, "", "export", "--server", s.weensy)
				end()
				s = startServer(t, dir)
			}
			runTool(t, "rm", d.filler)
			c := call(t, s.memcache)
			testutil.Eventually(t, "writes resume", func() bool { return c.ask(set) == "STORED" })
			stored["more"] = "more"
			s.kill()
			s = startServer(t, dir)
			wantAll(t, s, stored)
			s.stop()
		})
	}
}

// wantReserved rewrites the zeros of a spare segment.
func wantReserved(t *testing.T, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteAt(make([]byte, 3<<20), 1<<20) // to the end of a first segment
		err = errors.Join(err, f.Sync(), f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestBackupOfFullDisk takes a backup that fits the server's buffer and one that
// does not, and restores each to a freshly formatted volume.
func TestBackupOfFullDisk(t *testing.T) {
	t.Parallel()
	for items, announced := range map[int]string{3: `^BACKUP \d+ 3`, 50: "^SERVER_ERROR no snapshot"} {
		d := mountSmallDisk(t, "20m")
		s := startServer(t, d.path)
		storeNumbers(t, s, d.path)
		stored := storeNoise(t, s, items)
		d.fillBeside(d.path, 1+items*100_000/(4<<20))
		file, volume := filepath.Join(t.TempDir(), "backup"), t.TempDir()
		c := call(t, s.memcache)
		if reply := c.ask("backup\r\n"); !regexp.MustCompile(announced).MatchString(reply) {
			t.Errorf("got %q, want %q", reply, announced)
		}
		c.conn.Close()
		clitest.Succeed(t, "", "backup", "--server", s.weensy, file)
		if n := strings.Count(clitest.Succeed(t, "", "export", "--server", s.memcache), "\n"); n != 100 {
			t.Errorf("%d items were exported", n)
		}
		s.stop()
		runTool(t, "mkdir", volume+"/lost+found", volume+"/.snapshot")
		clitest.Succeed(t, "", "restore", file, volume)
		clitest.Succeed(t, "", "verify", volume)
		s = startServer(t, volume)
		wantAll(t, s, stored)
		s.stop()
	}
}

// TestDirectoryInLowerLayer serves a directory that is part of a container image.
// Files with several links get new inode numbers when they are copied up.
func TestDirectoryInLowerLayer(t *testing.T) {
	root, merged := mountSmallDisk(t, "64m").path, t.TempDir()
	s := startServer(t, root+"/lower")
	stored := storeNoise(t, s, 1)
	s.stop()
	runTool(t, "cp", "-al", root+"/lower", root+"/links")
	runTool(t, "mkdir", root+"/upper", root+"/work")
	options := fmt.Sprintf("lowerdir=%[1]s/lower,upperdir=%[1]s/upper,workdir=%[1]s/work,index=off", root)
	if err := syscall.Mount("overlay", merged, "overlay", 0, options); err != nil {
		t.Skipf("this test needs overlayfs in the kernel: %v", err)
	}
	t.Cleanup(func() { syscall.Unmount(merged, syscall.MNT_DETACH) })
	s = startServer(t, merged)
	wantAll(t, s, stored)
	s.stop() // checks the files
}

func TestSparseCopyOnFullDisk(t *testing.T) {
	t.Parallel()
	d, dir := mountSmallDisk(t, "20m"), t.TempDir()
	s := startServer(t, dir)
	storeNumbers(t, s, dir)
	s.stop()
	runTool(t, "cp", "-r", "--sparse=always", dir+"/.", d.path)
	s = startServer(t, d.path)
	d.fillBeside(d.path, 1)
	wantAll(t, s, storeNoise(t, s, 3))
	s.stop()
}

func TestSparseCopyOnDiskFullAtStart(t *testing.T) {
	t.Parallel()
	d, dir := mountSmallDisk(t, "24m"), t.TempDir()
	s := startServer(t, dir)
	stored := storeNumbers(t, s, dir)
	s.stop()
	runTool(t, "cp", "-r", "--sparse=always", dir+"/.", d.path)
	d.fill()
	startServer(t, d.path).stop()
	s = startServer(t, d.path)
	c, value := call(t, s.memcache), noise(100_000)
	set := fmt.Sprintf("set more 0 0 %d\r\n%s\r\n", len(value), value)
	c.want(set, outOfSpace)
	wantAll(t, s, stored)
	d.giveBack(20 << 20)
	testutil.Eventually(t, "writes resume", func() bool { return c.ask(set) == "STORED" })
	stored["more"] = value
	s.kill()
	s = startServer(t, d.path)
	wantAll(t, s, stored)
	s.stop()
}

func TestPathSpellings(t *testing.T) {
	root := t.TempDir()
	runTool(t, "mkdir", "-p", root+"/real/sub", root+"/real/backups")
	runTool(t, "ln", "-s", "real/sub", root+"/link")
	s := startServer(t, root+"/link/../a//b/")
	storeNoise(t, s, 1)
	file := root + "/link/../backups/" + strings.Repeat("n", 255)
	clitest.Succeed(t, "", "backup", "--server", s.weensy, file)
	s.stop()
	clitest.Succeed(t, "", "restore", file, root+"/link/../c/d/.")
	for _, dir := range []string{"/real/a/b", "/real/c/d", "/link/../c/d/"} {
		if out := clitest.Succeed(t, "", "inspect", "--records", root+dir); !strings.Contains(out, `"k0"`) {
			t.Errorf("%s has %.100q", dir, out)
		}
	}
}

func TestSegmentRemovedUnderLoad(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := startServer(t, dir)
	loaded(t, s, newTenants(1, 2), 100, func() {
		runTool(t, "rm", dir+"/0000000000000001.log")
		if code, stderr := s.Exit(); code != exit.CodeRefused || !strings.Contains(stderr, "1.log was removed") {
			t.Errorf("exit code %d:\n%s", code, stderr)
		}
	})
}

func TestInspectEscapesControlCharacters(t *testing.T) {
	const controls = "\x1b\a\u009b\u202e"
	dir := filepath.Join(t.TempDir(), controls+"\nforged")
	s := startServer(t, dir)
	clitest.Succeed(t, "", "set", "--server", s.memcache, "k\u009b", controls)
	s.stop()
	runTool(t, "truncate", "-s", "100", dir+"/0000000000000001.log")
	for _, args := range [][]string{
		{"verify", dir}, {"inspect", dir}, {"inspect", "--records", dir},
		{"verify", dir + "/control"}, {"inspect", dir + "/control"}, {"restore", "-", dir},
	} {
		o := clitest.Invoke(t, "", args...)
		out := o.Stdout + o.Stderr
		if !strings.Contains(out, `\nforged`) || strings.ContainsAny(out, controls) {
			t.Errorf("%q prints %q", args, out)
		}
	}
}
