//go:build integration

package cli

import (
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

// openPorts lists the TCP ports on which a process listens, and its UDP ports.
func openPorts(t *testing.T, pid int) (ports []string) {
	t.Helper()
	fds, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	if len(fds) == 0 {
		t.Fatalf("process %d has no descriptors", pid)
	}
	for i := range fds {
		fds[i], _ = os.Readlink(fds[i])
	}
	for _, table := range []string{"tcp", "tcp6", "udp", "udp6"} {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", pid, table)) // absent without IPv6
		for line := range strings.Lines(string(text)) {
			if f := strings.Fields(line); (f[3] == "0A" || table[0] == 'u') && slices.Contains(fds, "socket:["+f[9]+"]") {
				port, _ := strconv.ParseUint(f[1][len(f[1])-4:], 16, 16)
				ports = append(ports, fmt.Sprint(port))
			}
		}
	}
	return ports
}

// asMemcached runs the program under memcached's name, with variables that would make serve listen.
func asMemcached(t *testing.T, args ...string) *clitest.Child {
	self, err := os.Executable()
	check(t, err)
	link := filepath.Join(t.TempDir(), "memcached")
	check(t, os.Symlink(self, link))
	env := []string{"WEENSYDB_WEENSY=127.0.0.1:0", "WEENSYDB_MEMCACHE=127.0.0.1:0", "WEENSYDB_HTTP=127.0.0.1:0", link}
	return clitest.StartAs(t, exec.Command("env", append(env, args...)...))
}

func TestMemcachedOnTCP(t *testing.T) {
	t.Parallel()
	c := asMemcached(t, "-p", "-1", "-m64", "-I", "10m", "-FX", "-U", "0", "-f", "1.1")
	port := c.Expect(`^  memcache +127\.0\.0\.1:(\d+)$`)
	c.Expect(`^  mode +cache: evicts`)
	c.Expect(`WARN.*-f 1.1 has no effect`)
	// The kernel's table can repeat or omit a row while other processes open and close sockets.
	var open []string
	testutil.Eventually(t, "the port is listed", func() bool {
		open = openPorts(t, c.Cmd.Process.Pid)
		return slices.Contains(open, port)
	})
	if open = slices.Compact(open); len(open) > 1 {
		t.Errorf("ports %v are open, want only %s", open, port)
	}
	conn, value := testutil.Dial(t, "127.0.0.1:"+port), strings.Repeat("x", 10<<20-100)
	testutil.Talk(t, conn, fmt.Sprintf("set k 0 0 %d\r\n%s\r\n", len(value), value), "STORED\r\n")
	version := strings.Fields(clitest.Invoke(t, "", "memcached", "-V").Stdout)[1]
	testutil.Talk(t, conn, "version\r\nflush_all\r\n", "VERSION "+version+"\r\nCLIENT_ERROR flush_all not allowed\r\n")
	testutil.Talk(t, conn, "mg k s\r\nlru_crawler metadump all\r\n", fmt.Sprintf("HD s%d\r\nCLIENT_ERROR dumps not allowed\r\n", len(value)))

	code, stderr := asMemcached(t, "-d", "-p", port).Exit()
	if code != exit.CodeRefused || !strings.Contains(stderr, port+" is in use") {
		t.Errorf("-d on a port in use: exit code %d:\n%s", code, stderr)
	}
}

func TestMemcachedOnSocket(t *testing.T) {
	t.Parallel()
	socket, dir := filepath.Join(testutil.SocketDir(t), "s"), t.TempDir()
	for _, step := range [][2]string{{"ms k 1\r\nv\r\n", "HD\r\n"}, {"mg k v\r\n", "VA 1\r\nv\r\n"}} {
		c := asMemcached(t, "-s", socket, "-p", "11211", "-l", "127.0.0.1", "--dir", dir)
		c.Expect(`^  mode +durability always`)
		if info, err := os.Stat(socket); err != nil || info.Mode().Perm() != 0o700 {
			t.Errorf("the socket: %v, %v", info, err)
		}
		if got := openPorts(t, c.Cmd.Process.Pid); got != nil {
			t.Errorf("ports %v are open", got)
		}
		testutil.Talk(t, testutil.Dial(t, "unix:"+socket), step[0], step[1])
		c.Signal(os.Kill)
		c.Exit()
	}
}

func TestMemcachedWithTLSAndPasswords(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	pair := ca.Issue("server")
	c := asMemcached(t, "-l", "127.0.0.1:0", "-Y", clitest.InputFile(t, "alice:secret\n"), "-Z", "-o", "ssl_chain_cert="+pair.CertFile+",ssl_key="+pair.KeyFile)
	addr := c.Expect(`^  memcache +(\S+)$`)
	testutil.Talk(t, tls.Client(testutil.Dial(t, addr), ca.Client()), "get k\r\n", "CLIENT_ERROR unauthenticated\r\n")
	testutil.Talk(t, tls.Client(testutil.Dial(t, addr), ca.Client()), "set x 0 0 12\r\nalice secret\r\nget k\r\n", "STORED\r\nEND\r\n")
}

// TestMemcachedDaemon starts a daemon from a Debian configuration. As root, it also checks -u.
func TestMemcachedDaemon(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "d") // the parent of t.TempDir is private
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	check(t, os.Chmod(dir, 0o777))
	log := filepath.Join(t.TempDir(), "log")
	config := clitest.InputFile(t, strings.ReplaceAll("logfile "+log+"\n-u nobody\n-s DIR/s\n-a 0660\n-P DIR/pid\n--dir DIR/data\n", "DIR", dir))
	cmd := exec.Command(os.Args[0], "memcached", "-dv", "--config", config)
	if os.Getuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Groups: []uint32{0, 4}}}
	}
	c := clitest.StartAs(t, cmd)
	pid, _ := strconv.Atoi(c.Expect(`process (\d+);`))
	daemon, _ := os.FindProcess(pid)
	defer daemon.Kill()
	if code, stderr := c.Exit(); code != exit.CodeOK { // which also shows that the daemon has closed standard error
		t.Fatalf("exit code %d:\n%s", code, stderr)
	}
	testutil.Talk(t, testutil.Dial(t, "unix:"+dir+"/s"), "mn\r\n", "MN\r\n")
	if text, _ := os.ReadFile(dir + "/pid"); string(text) != fmt.Sprintln(pid) || pid == cmd.Process.Pid {
		t.Errorf("the pid file holds %q, want %d", text, pid)
	}
	if sid, _, _ := syscall.RawSyscall(syscall.SYS_GETSID, uintptr(pid), 0, 0); int(sid) != pid {
		t.Errorf("the daemon is in session %d", sid)
	}
	if os.Getuid() == 0 {
		nobody, err := user.Lookup("nobody")
		check(t, err)
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		check(t, err)
		if !regexp.MustCompile(fmt.Sprintf(`(?s)\nUid:(\t%s){4}\nGid:(\t%s){4}\n.*\nGroups:\s*\n`, nobody.Uid, nobody.Gid)).Match(status) {
			t.Errorf("root was not given up:\n%s", status)
		}
		for name, mode := range map[string]os.FileMode{"s": 0o660, "pid": 0o644, "data": 0o700} {
			info, err := os.Stat(filepath.Join(dir, name))
			check(t, err)
			if owner := info.Sys().(*syscall.Stat_t).Uid; fmt.Sprint(owner) != nobody.Uid || info.Mode().Perm() != mode {
				t.Errorf("%s has owner %d and mode %v", name, owner, info.Mode())
			}
		}
	}
	check(t, daemon.Signal(syscall.SIGTERM))
	testutil.Eventually(t, "the pid file is removed", func() bool { _, err := os.Stat(dir + "/pid"); return os.IsNotExist(err) })
	if text, _ := os.ReadFile(log); !strings.Contains(string(text), "msg=stopped") {
		t.Errorf("the log file holds %q", text)
	}
}
