package pty

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/internal/testutil"
)

// A Terminal is the user's side of a pseudo-terminal.
type Terminal struct {
	*os.File
	t      *testing.T
	unread []byte
}

// Start runs cmd as the leader of a session on a new terminal, until the test ends.
func Start(t *testing.T, cmd *exec.Cmd) *Terminal {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	must(err)
	master := os.NewFile(uintptr(fd), "terminal")
	must(unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	must(err)
	device, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(err)
	defer device.Close()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = device, device, device
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	must(cmd.Start())
	t.Cleanup(func() {
		master.Close()
		cmd.Process.Kill()
		cmd.Wait()
	})
	return &Terminal{File: master, t: t}
}

// Expect consumes the output up to a match of pattern, and returns its last group.
func (term *Terminal) Expect(pattern string) string {
	term.t.Helper()
	re := regexp.MustCompile(pattern)
	term.SetReadDeadline(time.Now().Add(testutil.Timeout))
	for buf := make([]byte, 4096); ; {
		if at := re.FindSubmatchIndex(term.unread); at != nil {
			group := string(term.unread[at[len(at)-2]:at[len(at)-1]])
			term.unread = term.unread[at[1]:]
			return group
		}
		n, err := term.Read(buf)
		if err != nil {
			term.t.Fatalf("waiting for %q: %v; output: %q", pattern, err, term.unread)
		}
		term.unread = append(term.unread, buf[:n]...)
	}
}
