package serve

import (
	"bytes"
	"log/slog"
	"os"
	"syscall"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

func TestAnnounceSeveral(t *testing.T) {
	if got := bound("127.0.0.1:40000", []string{"127.0.0.1:0", "unix:/x"}); got != "127.0.0.1:40000 unix:/x" {
		t.Errorf("%q", got)
	}
	var out bytes.Buffer
	if (&session.Session{Stderr: &out}).Report(nil) != exit.CodeOK || out.Len() > 0 {
		t.Errorf("no error is reported as %q", out.String())
	}
}

func TestServeDuplicateSignal(t *testing.T) {
	db := dbtest.Open(t, clitest.Small(t.TempDir()))
	signals := make(chan os.Signal, 2)
	signals <- syscall.SIGTERM
	signals <- syscall.SIGTERM
	p := &process{Options: &Options{}, log: &serverLog{Logger: slog.New(slog.DiscardHandler)}, signals: signals}
	p.waitForStop(db, nil)
	if err := p.stop(db); err != nil {
		t.Error(err)
	}
}
