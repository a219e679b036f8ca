//go:build integration && unix

package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
)

// Release 0.5.0 ignores a permit and --enable-shards. That must not look like a node that is slow.
func TestReleaseWithoutCreate(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	released, root := testutil.BuildRelease(t, version7), t.TempDir()
	m := &mixedCluster{t: t, key: filepath.Join(root, "key")}
	var err error
	m.log, err = os.Create(filepath.Join(root, "log"))
	must(t, err)
	t.Cleanup(func() { m.log.Close() })
	flags := func(peer string, more ...string) []string {
		return append(more, "--dir", filepath.Join(root, peer), "--memory=32M",
			"--cluster", peer, "--cluster-key", m.key)
	}
	serve := func(peer string, more ...string) []string {
		return flags(peer, append([]string{"serve", "--weensy=", "--http=", "--memcache=127.0.0.1:0"}, more...)...)
	}
	wantFailure := func(code int, text string, args ...string) {
		t.Helper()
		cmd := command(current, args...)
		output, _ := cmd.CombinedOutput() // the error is the exit code
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(output), text) {
			t.Errorf("%q: %v, want exit code %d and %q:\n%s", args, cmd.ProcessState, code, text, output)
		}
	}

	member, empty := testutil.ReserveAddr(t), testutil.ReserveAddr(t)
	run(t, "", released, flags(member, "cluster", "init")...)
	m.spawn(released, serve(member)...)
	m.spawn(released, serve(empty, "--join", testutil.ReserveAddr(t))...)
	wantFailure(exit.CodeRefused, empty+" runs a release before 0.6.0",
		"cluster", "create", "--cluster", empty, "--cluster-key", m.key, "--timeout", timeout.String())
	wantFailure(exit.CodeUsage, "a release before 0.6.0, which ignores --enable-shards",
		serve(testutil.ReserveAddr(t), "--join", member, "--shard=1", "--enable-shards")...)
}
