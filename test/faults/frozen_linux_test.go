//go:build integration

package faults

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// freeze blocks all writes to a file system until thaw is called or this process ends.
func freeze(t *testing.T, path string) (thaw func()) {
	t.Helper()
	testutil.NeedTools(t, "fsfreeze")
	cmd := exec.Command("sh", "-c", `trap '' INT TERM; fsfreeze -f "$0" && echo && { cat; fsfreeze -u "$0"; }`, path)
	in, err := cmd.StdinPipe()
	testutil.Must(t, err)
	out, err := cmd.StdoutPipe()
	testutil.Must(t, err)
	testutil.Must(t, cmd.Start())
	thaw = func() {
		in.Close()
		cmd.Wait()
	}
	t.Cleanup(thaw)
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal("fsfreeze has failed:", err)
	}
	return thaw
}

// waitsForDisk reports whether a thread of a process is in an uninterruptible sleep.
func waitsForDisk(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	return slices.ContainsFunc(threads, func(name string) bool {
		status, _ := os.ReadFile(name) // the thread may have ended
		return strings.Contains(string(status), "\nState:\tD")
	})
}

// TestFrozenFileSystem gives the server one processor, which a raw system call of the log's writer would keep.
func TestFrozenFileSystem(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	path := mountImage(t, "ext4", "loop")
	dir := filepath.Join(path, "data")
	s := startServer(t, dir, "--threads", "1")
	stored := storeNumbers(t, s, dir)
	thaw := freeze(t, path)
	writer := testutil.Dial(t, s.memcache)
	_, err := io.WriteString(writer, "set more 0 0 4\r\nmore\r\n")
	testutil.Must(t, err)
	testutil.Eventually(t, "the write blocks", func() bool { return waitsForDisk(s.Cmd.Process.Pid) })
	// A get would wait for the write if the two keys happened to share a stripe.
	call(t, s.memcache).want("mn\r\n", "MN")
	thaw()
	if reply, err := bufio.NewReader(writer).ReadString('\n'); reply != "STORED\r\n" {
		t.Fatalf("after the thaw: %q (%v)", reply, err)
	}
	stored["more"] = "more"
	s.kill()
	s = startServer(t, dir)
	wantAll(t, s, stored)
	s.stop()
}
