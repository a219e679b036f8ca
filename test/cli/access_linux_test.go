//go:build integration

package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/pty"
)

func TestPasswordAtTheTerminal(t *testing.T) {
	clitest.NeedShell(t)
	openSecured(t).setenv(t)
	home := t.TempDir()
	inputrc := clitest.InputFile(t, "set cursor-position-probe off\n") // no terminal emulator answers
	cmd := exec.Command("sh", "-c", `printf piped | $weensydb set k; $weensydb cli; echo finished; read end`)
	cmd.Env = append(os.Environ(), "WEENSYDB_PASSWORD=", "XDG_CONFIG_HOME="+home, "INPUTRC="+inputrc)
	term := pty.Start(t, cmd)
	for _, then := range []string{"STORED", "weensydb> "} {
		term.Expect("Password for --user root: ")
		testutil.Eventually(t, "echo is off", func() bool { return !echoes(t, term) })
		term.WriteString(testPassword + "\r")
		if shown := term.Expect("(?s)^(.*?)" + then); strings.Contains(shown, testPassword) {
			t.Errorf("the terminal shows %q", shown)
		}
	}
	for _, step := range [][2]string{{"auth root " + testPassword, "no auth command"}, {"get k --password " + testPassword, "unknown flag"}, {"get k", "piped"}} {
		term.WriteString(step[0] + "\r")
		term.Expect(step[1])
		term.Expect("weensydb> ")
	}
	term.WriteString("quit\r")
	term.Expect("finished")
	history, err := os.ReadFile(filepath.Join(home, "weensydb", "history"))
	if text := string(history); err != nil || strings.Contains(text, testPassword) || !strings.Contains(text, "get k") {
		t.Errorf("the history is %q (error: %v)", text, err)
	}
}
