//go:build integration

package repository

import (
	"bufio"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// TestStampedVersion checks that the linker's stamp reaches every place that shows a version.
func TestStampedVersion(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	dir := t.TempDir()
	testutil.Output(t, exec.Command("go", "build", "-ldflags", "-s -X weensydb/internal/base/version.stamp=7.8.9+a", "-o", dir, "./cmd/weensydb"))
	program, addr := filepath.Join(dir, "weensydb"), testutil.ReserveAddr(t)

	server := exec.Command(program, "serve", "--cache", "--memory=64M", "--weensy=", "--memcache="+addr)
	stderr, err := server.StderrPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer server.Wait()
	defer server.Process.Kill()
	defer time.AfterFunc(testutil.Timeout, func() { server.Process.Kill() }).Stop()
	if banner, err := bufio.NewReader(stderr).ReadString('\n'); banner != "weensydb 7.8.9+a\n" {
		t.Fatalf("serve prints %q, %v", banner, err)
	}
	if got := testutil.Output(t, exec.Command(program, "version", "--server", addr)); got != "client 7.8.9+a\nserver 1.6.45-weensydb-7.8.9\n" {
		t.Errorf("version prints %q", got)
	}
	if got := testutil.Output(t, exec.Command(program, "--version")); got != "7.8.9+a\n" {
		t.Errorf("--version prints %q", got)
	}
}
