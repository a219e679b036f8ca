//go:build integration

package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
)

func TestShutdownDelay(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"cache", "single", "member"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			args := "--dir " + t.TempDir()
			switch kind {
			case "cache":
				args = "--cache"
			case "member":
				args += " --cluster " + testutil.ReserveAddr(t) + " --cluster-key " + filepath.Join(t.TempDir(), "key")
				expect(t, "cluster init "+args, exit.CodeOK, ``)
			}
			c := startServer(t, args+" --http 127.0.0.1:0 --shutdown-delay 1h")
			addr, web := c.Expect(`^  memcache +(.*)$`), "http://"+c.Expect(`^  http +(.*)$`)
			testutil.Eventually(t, "the server is ready", func() bool { return fetch(t, web+"/readyz") == "ok\n" })
			conn := testutil.Dial(t, addr)
			testutil.Talk(t, conn, "set k 0 0 1\r\n1\r\n", "STORED\r\n")

			c.Signal(syscall.SIGTERM)
			c.Expect("send another signal to end the delay")
			if ready, live := fetch(t, web+"/readyz"), fetch(t, web+"/healthz"); ready != "shutting down\n" || live != "ok\n" {
				t.Errorf("/readyz: %s/healthz: %s", ready, live)
			}
			testutil.Talk(t, conn, "incr k 1\r\n", "2\r\n")
			testutil.Talk(t, testutil.Dial(t, addr), "incr k 1\r\n", "3\r\n")
			reply, err := http.Post(web+"/weensydb.v1.KVService/Get", "application/json", strings.NewReader(`{"key":"aw=="}`))
			check(t, err)
			if reply.Body.Close(); reply.StatusCode != http.StatusOK || reply.Close {
				t.Errorf("a call got %s, and closed its connection: %v", reply.Status, reply.Close)
			}

			c.Signal(syscall.SIGTERM)
			wantCleanExit(t, c)
		})
	}
}

func TestShutdownDelayEnds(t *testing.T) {
	t.Parallel()
	for delay, signal := range map[string]os.Signal{"1ms": syscall.SIGTERM, "1h": syscall.SIGINT} {
		c := startServer(t, "--cache --shutdown-delay "+delay)
		c.Expect(`^  stop `)
		c.Signal(signal)
		if code, stderr := c.Exit(); code != exit.CodeOK || strings.Contains(stderr, "not ready") != (signal == syscall.SIGTERM) {
			t.Errorf("%v: exit code %d:\n%s", signal, code, stderr)
		}
	}
	expectRefusal(t, "--cache --shutdown-delay=-1s", "--shutdown-delay")
}

func TestServeReloadsWithoutSignal(t *testing.T) {
	t.Parallel()
	users, key := authtest.File(t, "alice one read"), filepath.Join(t.TempDir(), "key")
	args := "--dir " + t.TempDir() + " --cluster " + testutil.ReserveAddr(t) + " --cluster-key " + key
	expect(t, "cluster init "+args, exit.CodeOK, ``)
	c := startServer(t, args+" --http 127.0.0.1:0 --auth-file "+users)
	addr, metrics := c.Expect(`^  memcache +(.*)$`), "http://alice:one@"+c.Expect(`^  http +(.*)$`)+"/metrics"

	check(t, os.WriteFile(users, []byte("bob - read sh"), 0o600))
	c.Expect(`ERROR.*reload failed.*half written`)
	if got := fetch(t, metrics); !strings.Contains(got, "\nweensydb_reload_failed 1\n") {
		t.Errorf("/metrics:\n%s", got)
	}
	check(t, os.Rename(authtest.File(t, "bob two read"), users))
	c.Expect(`reloaded users`)
	testutil.Talk(t, testutil.Dial(t, addr), "auth bob two\r\n", "OK\r\n")

	expect(t, "cluster key add --cluster-key "+key, exit.CodeOK, ``)
	c.Expect(`reloaded the cluster key.* fingerprints="\w+ \w+"`)
}
