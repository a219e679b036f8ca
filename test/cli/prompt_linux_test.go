package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"weensydb"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/testutil/pty"
)

func TestPromptShowsTransaction(t *testing.T) {
	clitest.NeedShell(t)
	db := dbtest.Open(t, weensydb.Config{Weensy: []string{"127.0.0.1:0"}, Dir: t.TempDir()})
	home := t.TempDir()
	inputrc := clitest.InputFile(t, "set cursor-position-probe off\n") // no terminal emulator answers
	cmd := exec.Command(os.Args[0], "cli", "--server", db.WeensyAddr())
	cmd.Env = append(os.Environ(), "HOME="+home, "XDG_CONFIG_HOME="+filepath.Join(home, "config"), "INPUTRC="+inputrc)
	term := pty.Start(t, cmd)
	const plain, open, failed = "weensydb> ", "weensydb(txn)> ", "weensydb(txn failed)> "
	step := func(line, reply, prompt string) {
		t.Helper()
		term.WriteString(line + "\r")
		term.Expect(reply)
		if got := term.Expect(`weensydb[^>\s]*(?: failed\))?> `); got != prompt {
			t.Fatalf("after %q the prompt is %q, want %q", line, got, prompt)
		}
	}
	term.Expect(plain)
	step("begin", `OK\r\n`, open)
	step("set a 1 --ttl 1h", `QUEUED\r\n`, open)
	step("bogus", `unexpected argument`, open)
	step("commit", `COMMITTED #`, plain)

	step("begin", `OK\r\n`, open)
	step("abort", `OK\r\n`, plain)

	step("begin", `OK\r\n`, open)
	step("prepare t1", `PREPARED #`, plain)

	step("begin", `OK\r\n`, open)
	step("add a 2", `QUEUED\r\n`, open)
	step("commit", `ABORTED 1 NOT_STORED`, plain)

	step("begin", `OK\r\n`, open)
	step("keys", `not allowed in a transaction`, failed)
	step("commit", `ABORTED 1`, plain)

	step("begin", `OK\r\n`, open)
	db.Close()
	step("set a 3", `(transaction is lost|transaction with it)`, failed)
	step("abort", `OK\r\n`, plain)
}

// The decoder of the input must not wait for the three bytes of a byte order mark.
func TestRawSendsAShortFirstLine(t *testing.T) {
	clitest.NeedShell(t)
	weensy, _ := clitest.Open(t)
	term := pty.Start(t, exec.Command(os.Args[0], "cli", "--raw", "--server", weensy))
	term.WriteString("x\r")
	term.Expect(`ERROR`)
}
