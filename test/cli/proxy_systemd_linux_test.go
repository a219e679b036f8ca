package cli

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// A proxyService is a proxy under systemd, with a server and a configuration file.
type proxyService struct {
	*clitest.Systemd
	t              *testing.T
	server, config string
}

func newProxyService(t *testing.T, capacity int) *proxyService {
	testutil.NeedTools(t, "sh", "env")
	_, server := clitest.Open(t)
	return &proxyService{clitest.NewSystemd(t, capacity), t, server, testutil.TempFile(t, "")}
}

// configure writes settings for all listeners, and their addresses.
func (s *proxyService) configure(settings string, addrs ...string) {
	text := fmt.Sprintf("server = %q\ntimeout = '%v'\n%s\n", s.server, testutil.Timeout, settings)
	for _, addr := range addrs {
		text += fmt.Sprintf("[[listener]]\nlisten = %q\n", addr)
	}
	check(s.t, os.WriteFile(s.config, []byte(text), 0o600))
}

func (s *proxyService) start() (proxy *clitest.Child) {
	s.Launch(func(cmd *exec.Cmd) { proxy = clitest.StartAs(s.t, cmd) }, os.Args[0], "proxy", "--config", s.config)
	return proxy
}

// isServed is false if the connection is closed.
func isServed(t *testing.T, client net.Conn) bool {
	t.Helper()
	io.WriteString(client, "mg k\r\n") // if this fails, so does the read
	_, err := io.ReadFull(client, make([]byte, len("EN\r\n")))
	if os.IsTimeout(err) {
		t.Fatal("the client hangs")
	}
	return err == nil
}

func TestProxyRestartKeepsItsClients(t *testing.T) {
	t.Parallel()
	s := newProxyService(t, 10)
	tcp := s.Listen("tcp", "127.0.0.1:0")
	unix := "unix:" + s.Listen("unix", filepath.Join(testutil.SocketDir(t), "socket"))
	s.configure("", tcp, unix)
	var clients []net.Conn
	for round := range 3 { // the requests arrive while no proxy runs
		clients = append(clients, testutil.Dial(t, tcp), testutil.Dial(t, unix))
		for i, client := range clients {
			fmt.Fprintf(client, "set key%d 0 0 1 noreply\r\n%d\r\n", i, round)
		}
		proxy := s.start()
		for i, client := range clients {
			testutil.Talk(t, client, fmt.Sprintf("mg key%d v\r\n", i), fmt.Sprintf("VA 1\r\n%d\r\n", round))
		}
		proxy.Signal(syscall.SIGTERM)
		wantCleanExit(t, proxy)
	}

	s.configure("", tcp)
	proxy := s.start()
	if isServed(t, clients[1]) || !isServed(t, clients[0]) {
		t.Error("the stored clients do not follow their listeners")
	}
	proxy.Signal(syscall.SIGKILL)
	proxy.Exit()
	if isServed(t, clients[0]) {
		t.Error("a killed proxy serves")
	}
}

func TestProxyClosesClientsBeyondTheStore(t *testing.T) {
	t.Parallel()
	s := newProxyService(t, 1)
	addr := s.Listen("tcp", "127.0.0.1:0")
	s.configure("", addr)
	proxy := s.start()
	first, second := testutil.Dial(t, addr), testutil.Dial(t, addr)
	testutil.Talk(t, first, "mg k\r\n", "EN\r\n")
	testutil.Talk(t, second, "mg k\r\n", "EN\r\n")
	proxy.Signal(syscall.SIGTERM)
	proxy.Expect("cannot store.*clients=1")
	proxy.Exit()
	s.start()
	if isServed(t, first) == isServed(t, second) {
		t.Error("want one served and one closed client")
	}
}

func TestProxyReloadsPassedSockets(t *testing.T) {
	t.Parallel()
	s := newProxyService(t, 0)
	passed, own := s.Listen("tcp", "127.0.0.1:0"), testutil.ReserveAddr(t)
	s.configure("", own)
	proxy := s.start()
	for range 2 {
		proxy.Expect("has no listener.*" + passed)
		if isServed(t, testutil.Dial(t, passed)) {
			t.Error("a socket without a listener serves")
		}
		s.configure("", own, strings.Replace(passed, "127.0.0.1", "localhost", 1))
		proxy.Signal(syscall.SIGHUP)
		proxy.Expect("reloaded the configuration.*listeners=2")
		if !isServed(t, testutil.Dial(t, passed)) || !isServed(t, testutil.Dial(t, own)) {
			t.Error("a listener does not serve")
		}
		s.configure("", own)
		proxy.Signal(syscall.SIGHUP)
	}
}

func TestProxyRefusesWiderSockets(t *testing.T) {
	t.Parallel()
	s := newProxyService(t, 0)
	socket := s.Listen("unix", filepath.Join(testutil.SocketDir(t), "socket"))
	check(t, os.Chmod(socket, 0o666))
	s.configure("socket-mode = '0600'", "unix:"+socket)
	if code, log := s.start().Exit(); code != exit.CodeRefused || !strings.Contains(log, "SocketMode") {
		t.Errorf("exit code %d:\n%s", code, log)
	}
}
