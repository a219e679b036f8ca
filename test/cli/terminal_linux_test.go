package cli

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"weensydb/internal/cli/session"
	"weensydb/internal/testutil/pty"
)

func TestIsTerminal(t *testing.T) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	file, err := os.CreateTemp(t.TempDir(), "f")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for _, f := range []any{null, file, &strings.Reader{}} {
		if session.IsTerminal(f) {
			t.Errorf("%v is no terminal", f)
		}
	}
	if !session.IsTerminal(pty.Start(t, exec.Command("true")).File) {
		t.Error("a pseudo-terminal is not recognized")
	}
}
