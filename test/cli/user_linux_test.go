package cli

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/pty"
)

func TestPasswordAtTerminal(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "users")
	for _, c := range [][2]string{{"hunter3\n", "do not match"}, {"\x03", "interrupted"}, {"hunter2\n", "added a"}} {
		cmd := exec.Command(os.Args[0], "user", "add", "a", "--auth-file", file)
		cmd.Env = append(os.Environ(), clitest.AsProgram+"=1")
		term := pty.Start(t, cmd)
		answer := func(prompt, text string) {
			if shown := term.Expect(`(?s)(.*)` + prompt); strings.Contains(shown, "hunter") {
				t.Errorf("the password is shown: %q", shown)
			}
			testutil.Eventually(t, "no echo", func() bool { return !echoes(t, term) })
			io.WriteString(term, text)
		}
		answer("Password for a: ", "hunter2\n")
		answer("Repeat the password: ", c[0])
		if term.Expect(c[1]); !echoes(t, term) {
			t.Errorf("%s: the terminal is left without echo", c[1])
		}
	}
	if logIn(t, file, "a", "hunter2") == nil {
		t.Error("the password was not stored")
	}
}

func echoes(t *testing.T, term *pty.Terminal) (on bool) {
	raw, _ := term.SyscallConn()
	raw.Control(func(fd uintptr) {
		state, err := unix.IoctlGetTermios(int(fd), unix.TCGETS)
		if err != nil {
			t.Fatal(err)
		}
		on = state.Lflag&unix.ECHO != 0
	})
	return on
}

func TestEditKeepsOwner(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "users")
	edit(t, file, "", "add a --no-password", 0, "added")
	if err := os.Chown(file, 1234, 5678); err != nil {
		testutil.Lacks(t, "root: "+err.Error())
	}
	edit(t, file, "", "remove a", 0, "removed")
	info, _ := os.Stat(file)
	if stat := info.Sys().(*syscall.Stat_t); stat.Uid != 1234 || stat.Gid != 5678 {
		t.Errorf("owner %d:%d", stat.Uid, stat.Gid)
	}
}
