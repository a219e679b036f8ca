package textio

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"
)

func TestAShellReadsTheWordsBack(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no POSIX shell")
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

// The expected values follow about_Quoting_Rules and about_Parsing in the manual of PowerShell.
func TestQuotingForPowerShell(t *testing.T) {
	for word, want := range map[string]string{
		"db-1.example:6164":     "db-1.example:6164",
		`C:\Users\ADALOV~1\key`: `C:\Users\ADALOV~1\key`,
		`C:\Users\Zoë`:          `C:\Users\Zoë`,
		`C:\my data`:            `"C:\my data"`,
		"it's":                  `"it's"`,
		"@args":                 `"@args"`,
		"a,b":                   `"a,b"`,
		"~":                     `"~"`,
		"lose 1->2; crash 3":    `"lose 1->2; crash 3"`,
		`\\host\c$\data`:        `'\\host\c$\data'`,
		"a`b":                   "'a`b'",
		"$it's":                 "'$it''s'",
		"$it\u2019s":            "'$it\u2019\u2019s'",
	} {
		if got := quotePowerShell(word); got != want {
			t.Errorf("%s is quoted as %s, want %s", word, got, want)
		}
	}
	for path, want := range map[string]string{
		`C:\go\bin\weensydb.exe`:             `C:\go\bin\weensydb.exe`,
		`C:\Users\Ada Lovelace\weensydb.exe`: `& "C:\Users\Ada Lovelace\weensydb.exe"`,
	} {
		if got := callInPowerShell(path); got != want {
			t.Errorf("%s is called as %s, want %s", path, got, want)
		}
	}
	if got, want := andInPowerShell("a", andInPowerShell("b", "c")), "a; if ($?) { b; if ($?) { c } }"; got != want {
		t.Errorf("three commands are joined as %s, want %s", got, want)
	}
}
