package clitest

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb/internal/testutil"
)

// Memcached starts a real memcached on a Unix socket and returns its address.
func Memcached(t *testing.T, args ...string) (addr string) {
	t.Helper()
	testutil.NeedTools(t, "memcached")
	socket := filepath.Join(testutil.SocketDir(t), "m")
	cmd := exec.Command("memcached", append([]string{"-s", socket, "-u", "nobody", "-t", "2"}, args...)...)
	if os.Getuid() == 0 {
		cmd.Args[4] = "root"
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	testutil.Retry(t, func() error {
		conn, err := net.Dial("unix", socket)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return "unix:" + socket
}

// WithoutProtocol returns the address of a proxy that makes the TCP listener at addr
// behave like one of a version without the protocol request.
func WithoutProtocol(t *testing.T, addr string) string {
	return testutil.Serve(t, func(client net.Conn) {
		server, err := net.Dial("tcp", addr)
		if err != nil {
			t.Error(err)
			return
		}
		defer server.Close()
		go io.Copy(client, server)
		for buf := make([]byte, 64<<10); ; {
			n, err := client.Read(buf) // the request is short, and sent on its own
			if err != nil {
				return
			}
			server.Write(bytes.Replace(buf[:n], []byte("protocol "), []byte("unknown "), 1))
		}
	})
}

// Interfere returns the address of a proxy that answers the first request with the prefix itself, and then
// closes that connection if hangUp is set. Values must not contain line feeds.
func Interfere(t *testing.T, server, prefix, reply string, hangUp bool) string {
	var used atomic.Bool
	t.Cleanup(func() {
		if !used.Load() {
			t.Errorf("no request started with %q", prefix)
		}
	})
	return testutil.Serve(t, func(conn net.Conn) {
		upstream, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		defer upstream.Close()
		go io.Copy(conn, upstream)
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			if !strings.HasPrefix(lines.Text(), prefix) || used.Swap(true) {
				io.WriteString(upstream, lines.Text()+"\r\n")
				continue
			}
			if prefix == "ms" {
				lines.Scan()
			}
			if io.WriteString(conn, reply+"\r\n"); hangUp {
				return
			}
		}
	})
}
