package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

// A proxySite is a server with two users, who log in by certificate and have a prefix each.
type proxySite struct {
	t      *testing.T
	ca     *certs.CA
	server string
}

func startProxySite(t *testing.T) *proxySite {
	s := &proxySite{t: t, ca: certs.NewCA(t)}
	own, users := s.ca.Issue("server"), authtest.File(t, "shop - read,write shop:", "wiki - read,write wiki:")
	server := clitest.Start(t, "serve", "--cache", "--memory", "64m", "--weensy", "", "--http", "", "--memcache", "127.0.0.1:0",
		"--tls-cert", own.CertFile, "--tls-key", own.KeyFile, "--tls-client-ca", s.ca.CertFile, "--auth-file", users)
	s.server = server.Expect(`^  memcache +(127\.0\.0\.1:\d+)`)
	return s
}

// writeLogin replaces file by a certificate and its key.
func (s *proxySite) writeLogin(file, user string) {
	pair := s.ca.Issue(user)
	cert, err := os.ReadFile(pair.CertFile)
	check(s.t, err)
	key, err := os.ReadFile(pair.KeyFile)
	check(s.t, err)
	check(s.t, os.WriteFile(file+".new", append(cert, key...), 0o600))
	check(s.t, os.Rename(file+".new", file))
}

const permissionDenied = "CLIENT_ERROR permission denied\r\n"

func TestProxyFollowsItsCertificate(t *testing.T) {
	t.Parallel()
	s := startProxySite(t)
	dir := testutil.SocketDir(t)
	socket, login := filepath.Join(dir, "socket"), filepath.Join(dir, "login.pem")
	s.writeLogin(login, "stranger")
	proxy := clitest.Start(t, "proxy", "--listen", "unix:"+socket, "--socket-mode", "0600", "--server", s.server,
		"--tls-ca", s.ca.CertFile, "--tls-cert", login, "--http", "127.0.0.1:0", "--timeout", testutil.Timeout.String())
	url := proxy.Expect(`url=(http://\S+)/metrics`)
	if info, err := os.Stat(socket); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the socket is %v, %v", info, err)
	}
	testutil.Eventually(t, "the reason", func() bool { return strings.Contains(fetch(t, url+"/readyz"), "authentication failed") })
	if body := fetch(t, url+"/healthz"); body != "ok\n" {
		t.Errorf("/healthz says %q", body)
	}

	client := testutil.Dial(t, "unix:"+socket)
	s.writeLogin(login, "shop")
	testutil.Talk(t, client, "mg shop:k\r\nmg wiki:k\r\n", "EN\r\n"+permissionDenied)
	testutil.Eventually(t, "readiness", func() bool { return fetch(t, url+"/readyz") == "ok\n" })
	metrics := fetch(t, url+"/metrics")
	for _, want := range []string{"weensydb_proxy_connections 1\n", `weensydb_proxy_requests_total{listener="` + socket + `"} 2`} {
		if !strings.Contains(metrics, want) {
			t.Errorf("no %q in:\n%s", want, metrics)
		}
	}
	proxy.Signal(syscall.SIGTERM)
	wantCleanExit(t, proxy)
}

func TestProxyReload(t *testing.T) {
	t.Parallel()
	s := startProxySite(t)
	dir := t.TempDir()
	config, addrs := filepath.Join(dir, "proxy.toml"), []string{testutil.ReserveAddr(t), testutil.ReserveAddr(t)}
	describe := func(users ...string) {
		text := fmt.Sprintf("server = %q\ntls-ca = %q\ntimeout = \"1m\"\n", s.server, s.ca.CertFile)
		for i, user := range users {
			login := filepath.Join(dir, user+".pem")
			s.writeLogin(login, user)
			text += fmt.Sprintf("[[listener]]\nlisten = %q\ntls-cert = %q\n", addrs[i], login)
		}
		check(t, os.WriteFile(config, []byte(text), 0o600))
	}
	describe("shop")
	says(t, exit.CodeOK, "valid", "proxy", "--config", config, "--check")
	proxy := clitest.Start(t, "proxy", "--config", config)
	proxy.Expect("listening")
	first := testutil.Dial(t, addrs[0])
	testutil.Talk(t, first, "get shop:k\r\n", "END\r\n")

	check(t, os.WriteFile(config, []byte("servers = 1\n"), 0o600))
	proxy.Signal(syscall.SIGHUP)
	proxy.Expect("cannot reload.*unknown key")
	testutil.Talk(t, first, "get shop:k\r\n", "END\r\n")

	describe("wiki", "shop")
	proxy.Signal(syscall.SIGHUP)
	proxy.Expect("reloaded the configuration")
	second := testutil.Dial(t, addrs[1])
	testutil.Talk(t, first, "mg shop:k\r\nmg wiki:k\r\n", permissionDenied+"EN\r\n")
	testutil.Talk(t, second, "mg shop:k\r\nmg wiki:k\r\n", "EN\r\n"+permissionDenied)

	describe("wiki")
	proxy.Signal(syscall.SIGHUP)
	if n, err := second.Read(make([]byte, 1)); n > 0 || os.IsTimeout(err) {
		t.Errorf("the client of a removed listener reads %d bytes, %v", n, err)
	}
	testutil.Talk(t, first, "get wiki:k\r\n", "END\r\n")
	proxy.Signal(syscall.SIGINT)
	wantCleanExit(t, proxy)
}

func TestProxyReloadsSocketMode(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(testutil.SocketDir(t), "socket")
	text := fmt.Sprintf("listen = 'unix:%s'\nserver = 'unix:%[1]s.missing'\n", socket)
	config := testutil.TempFile(t, text+"socket-mode = '0666'")
	proxy := clitest.Start(t, "proxy", "--config", config)
	proxy.Expect("listening")
	check(t, os.WriteFile(config, []byte(text+"socket-mode = '0600'"), 0o600))
	proxy.Signal(syscall.SIGHUP)
	proxy.Expect("reloaded the configuration")
	if info, err := os.Stat(socket); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the socket is %v, %v", info, err)
	}
}
