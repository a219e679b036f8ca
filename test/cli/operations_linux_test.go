//go:build integration

package cli

import (
	"crypto/tls"
	"encoding/json"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

// TestServeReload runs under nohup's disposition for SIGHUP.
func TestServeReload(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	pair, users := ca.Issue("first"), authtest.File(t, "alice one read")
	c := clitest.StartAs(t, exec.Command("sh", "-c", `trap '' HUP; exec "$@"`, "sh", os.Args[0], "serve", "--cache", "--weensy=", "--memcache=127.0.0.1:0",
		"--tls-cert", pair.CertFile, "--tls-key", pair.KeyFile, "--auth-file", users))
	addr := c.Expect(`^  memcache +(\S+)$`)
	c.Expect(`^  security +TLS on TCP listeners; every client must log in$`)
	c.Expect(`WARN.*TLS certificate .* expires`)
	login := func(credentials, reply, server string) {
		t.Helper()
		conn := tls.Client(testutil.Dial(t, addr), ca.Client())
		testutil.Talk(t, conn, "auth "+credentials+"\r\n", reply+"\r\n")
		if got := conn.ConnectionState().PeerCertificates[0].Subject.CommonName; got != server {
			t.Errorf("the certificate is %q, want %q", got, server)
		}
	}
	login("alice one", "OK", "first")

	next := ca.Issue("second")
	check(t, os.Rename(next.CertFile, pair.CertFile))
	check(t, os.Rename(next.KeyFile, pair.KeyFile))
	check(t, os.WriteFile(users, []byte("# users\nbob\n"), 0o600))
	c.Signal(syscall.SIGHUP)
	c.Expect(`ERROR.*reload failed.*users: line 2`)
	login("alice one", "OK", "second")

	authtest.Write(t, users, "bob two read")
	c.Signal(syscall.SIGHUP)
	c.Expect(`INFO.*reloaded users`)
	login("bob two", "OK", "second")
	login("alice one", "CLIENT_ERROR authentication failure", "second")
}

func TestServeLogsJSON(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(testutil.SocketDir(t), "s")
	for _, run := range []struct {
		args, want string
		code       int
	}{
		{"--memcache=unix:" + socket + " --socket-mode=0606", `"msg":"stopped"`, exit.CodeOK},
		{"--memcache=" + testutil.Listen(t).Addr().String(), "is in use", exit.CodeRefused},
		{"--bogus --auth-file=missing", "auth file: open missing", exit.CodeUsage},
	} {
		c := clitest.Start(t, strings.Fields("serve --log-format json --weensy= "+run.args)...)
		if run.code == exit.CodeOK {
			c.Expect(`"msg":"started".*"memcache":"unix:`)
			if info, err := os.Stat(socket); err != nil || info.Mode().Perm() != 0o606 {
				t.Errorf("the socket: %v, %v", info, err)
			}
			if got := openPorts(t, c.Cmd.Process.Pid); got != nil {
				t.Errorf("ports %v are open", got)
			}
			c.Signal(syscall.SIGTERM)
		}
		code, stderr := c.Exit()
		if code != run.code || !strings.Contains(stderr, run.want) {
			t.Errorf("%s: exit code %d:\n%s", run.args, code, stderr)
		}
		for line := range strings.Lines(stderr) {
			var record struct{ Time, Level, Msg string }
			if err := json.Unmarshal([]byte(line), &record); err != nil || record.Time == "" || record.Level == "" || record.Msg == "" {
				t.Errorf("%q is not a log record: %v", line, err)
			}
		}
	}
}

// fullSocket returns a datagram socket whose queue is full, so that a sender blocks until it is read.
func fullSocket(t *testing.T) *net.UnixConn {
	addr := &net.UnixAddr{Net: "unixgram", Name: filepath.Join(testutil.SocketDir(t), "notify")}
	conn, err := net.ListenUnixgram(addr.Net, addr)
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	check(t, conn.SetDeadline(time.Now().Add(testutil.Timeout)))
	for err != syscall.EAGAIN { // a sender for each message, or its own buffer would fill first
		check(t, err)
		var fd int
		fd, err = syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0)
		check(t, err)
		err = syscall.Sendto(fd, []byte("filler"), 0, &syscall.SockaddrUnix{Name: addr.Name})
		syscall.Close(fd)
	}
	return conn
}

// TestServeLifecycle follows a server through systemd's socket and the health checks. The
// first progress message blocks, which holds the server in recovery.
func TestServeLifecycle(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	db, _ := clitest.OpenIn(t, dir)
	check(t, db.Set(t.Context(), "k", []byte("v")))
	check(t, db.Close())
	systemd, web := fullSocket(t), testutil.ReserveAddr(t)
	c := clitest.StartAs(t, exec.Command("env", "NOTIFY_SOCKET="+systemd.LocalAddr().String(), os.Args[0],
		"serve", "--dir", dir, "--weensy=", "--memcache=127.0.0.1:0", "--http", web, "--pprof"))
	status := func(path string) int {
		reply, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: testutil.Timeout}).Get("http://" + web + path)
		if err != nil {
			return 0
		}
		reply.Body.Close()
		return reply.StatusCode
	}
	// expect reads the next message, apart from further progress.
	expect := func(want ...string) {
		t.Helper()
		message := "filler"
		for buffer := make([]byte, 1024); message == "filler" || strings.Contains(message, "recovering") && !strings.Contains(want[0], "recovering"); {
			n, err := systemd.Read(buffer)
			check(t, err)
			message = string(buffer[:n])
		}
		if slices.ContainsFunc(want, func(line string) bool { return !strings.Contains("\n"+message, "\n"+line) }) {
			t.Fatalf("systemd got %q, want %q", message, want)
		}
	}

	testutil.Eventually(t, "/healthz answers", func() bool { return status("/healthz") == http.StatusOK })
	if got := status("/readyz"); got != http.StatusServiceUnavailable {
		t.Errorf("/readyz during recovery: %d", got)
	}
	expect("STATUS=recovering", "EXTEND_TIMEOUT_USEC=")
	expect("READY=1", "STATUS=serving")
	for _, path := range []string{"/readyz", "/metrics", "/debug/pprof/"} {
		if got := status(path); got != http.StatusOK {
			t.Errorf("%s: %d", path, got)
		}
	}
	c.Expect(`^  http +` + web + `$`)

	// The server probes the next ports for its advice, and those after web are reserved by other tests.
	used := testutil.Listen(t).Addr().String()
	code, stderr := clitest.Start(t, "serve", "--cache", "--weensy=", "--memcache=127.0.0.1:0", "--http", used).Exit()
	if code != exit.CodeRefused || !strings.Contains(stderr, "http: "+used+" is in use") {
		t.Errorf("--http on a port in use: exit code %d:\n%s", code, stderr)
	}

	c.Signal(syscall.SIGHUP)
	expect("RELOADING=1", "MONOTONIC_USEC=")
	expect("READY=1")
	c.Signal(syscall.SIGTERM)
	expect("STOPPING=1")
	wantCleanExit(t, c)
}
