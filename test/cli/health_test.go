//go:build integration

package cli

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

func wantHealth(t *testing.T, code int, text string, flags ...string) {
	t.Helper()
	says(t, code, text, slices.Concat([]string{"health"}, flags)...)
}

func TestHealthOfAFullServer(t *testing.T) {
	t.Parallel()
	c := clitest.Start(t, "serve", "--dir", t.TempDir(), "--durability=none", "--memory=16MiB", "--weensy=127.0.0.1:0", "--memcache=127.0.0.1:0", "--http=")
	weensy, memcache := c.Expect(`^  weensy +(\S+)$`), c.Expect(`^  memcache +(\S+)$`)
	wantHealth(t, 0, "healthy\n", "--server", weensy)
	conn := testutil.Dial(t, memcache)
	each := func(format string) {
		for i := range 120 {
			fmt.Fprintf(conn, format, i)
		}
		testutil.Talk(t, conn, "mn\r\n", "MN\r\n")
	}
	for i := range 120 {
		clitest.Ask(t, memcache, fmt.Sprintf("set k%d 0 0 100000\r\n%s", i, strings.Repeat("v", 100_000)))
	}
	wantHealth(t, 1, "critical: Memory is full, and writes are refused", "--server", memcache)
	wantHealth(t, 1, `{"name":"memory_full","severity":"critical",`, "--server", weensy, "--json")
	c.Expect(`WARN.*Memory is full.*raise --memory`)
	if !testutil.Quick() {
		each("delete k%d noreply\r\n")
		c.Expect(`INFO.*health: resolved.*memory_full`)
		testutil.Eventually(t, "the server is healthy", func() bool { // slow deletes pass through memory_low
			return clitest.Invoke(t, "", "health", "--server", memcache, "--json") == clitest.Outcome{Stdout: "[]\n"}
		})
	}
}

func TestHealthNeedsTheReadRight(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	pair := ca.Issue("server")
	c := clitest.Start(t, "serve", "--cache", "--weensy=", "--memcache=127.0.0.1:0", "--http=", "--tls-cert", pair.CertFile, "--tls-key", pair.KeyFile,
		"--auth-file", authtest.File(t, "reader secret read app:", "writer secret write"))
	addr := c.Expect(`^  memcache +(\S+)$`)
	flags := []string{"--server", addr, "--tls-ca", ca.CertFile, "--password-file", clitest.InputFile(t, "secret")}
	wantHealth(t, 0, "healthy", append(flags, "--user=reader")...)
	wantHealth(t, 1, "denied", append(flags, "--user=writer")...)
	testutil.Talk(t, tls.Client(testutil.Dial(t, addr), ca.Client()), "stats health\r\n", "CLIENT_ERROR unauthenticated\r\n")
}

func TestHealthWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	_, memcache := clitest.Open(t)
	wantHealth(t, 1, "no server at", "--server", testutil.ReserveAddr(t))
	wantHealth(t, 1, "", "--server", clitest.Silent(t), "--timeout=50ms")
	wantHealth(t, 1, "does not report its health", "--server", clitest.Interfere(t, memcache, "stats health", "END", false))
	wantHealth(t, 2, "must be host:port", "--server=nowhere")
}

func TestHealthOfAListWithoutAQuorum(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, nil)
	c.Members[0].Stop()
	c.Members[1].Stop()
	reportsNoLeader := func(servers string) bool {
		o := clitest.Invoke(t, "", "health", "--json", "--timeout=2s", "--server", servers)
		return strings.Contains(o.Stdout, `"no_leader"`)
	}
	testutil.Eventually(t, "the last node has no leader", func() bool { return reportsNoLeader(c.Members[2].Config.Memcache[0]) })
	testutil.Eventually(t, "the list leads to that node", func() bool { return reportsNoLeader(c.MemcacheAddrs()) })
}

func TestHealthOfALongListWithASlowServer(t *testing.T) {
	t.Parallel()
	_, memcache := clitest.Open(t)
	list := []string{testutil.Serve(t, func(conn net.Conn) {
		time.Sleep(400 * time.Millisecond) // as for a distant server, or a login
		if upstream, err := net.Dial("tcp", memcache); err == nil {
			defer upstream.Close()
			go io.Copy(conn, upstream)
			io.Copy(upstream, conn)
		}
	})}
	for range 59 {
		list = append(list, testutil.ReserveAddr(t))
	}
	wantHealth(t, 0, "healthy\n", "--timeout=15s", "--server", strings.Join(list, ","))
}

func TestHealthOfAListAtAPromptWithTLS(t *testing.T) {
	t.Parallel()
	list := testutil.ReserveAddr(t) + "," + testutil.ReserveAddr(t)
	o := clitest.Invoke(t, "health --server "+list+"\n", "cli", "--tls", "--timeout=200ms", "--server", list)
	if o.Code != 1 || !strings.Contains(o.Stderr, "none of 2 addresses") {
		t.Errorf("got %+v", o)
	}
}

// TestDebianConfiguration moves the listeners to free ports. The tests of the package check their addresses.
func TestDebianConfiguration(t *testing.T) {
	t.Parallel()
	config, err := filepath.Abs("../../deploy/debian/weensydb.toml")
	check(t, err)
	c := clitest.Start(t, "serve", "--config", config, "--dir", t.TempDir(), "--memory=16MiB",
		"--weensy=127.0.0.1:0", "--memcache=127.0.0.1:0", "--http=127.0.0.1:0")
	addr := c.Expect(`^  http +(\S+)$`)
	for path, want := range map[string]string{
		"/healthz": "ok", "/readyz": "ok", "/metrics": "\nweensydb_healthy 1\n", "/": "are off", "/weensydb.v1.KVService/Get": "are off",
	} {
		if body := fetch(t, "http://"+addr+path); !strings.Contains(body, want) {
			t.Errorf("%s: got %.200q, want %q", path, body, want)
		}
	}
}
