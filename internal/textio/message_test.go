package textio

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"
)

func TestAShellReadsTheWordsBack(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs a POSIX shell")
	}
	words := []string{"--dir", "my data", "it's", "", "$HOME", "[::1]:6164", "~", "a\n"}
	got, err := exec.Command("sh", "-c", "printf '%s|' "+ShellJoin(words...)).Output()
	if want := strings.Join(words, "|") + "|"; err != nil || string(got) != want {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
	if got := ShellJoin("weensydb", "--cluster", "db-1.example:6164"); got != "weensydb --cluster db-1.example:6164" {
		t.Errorf("plain words are quoted: %s", got)
	}
}
