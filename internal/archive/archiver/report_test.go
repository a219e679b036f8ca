package archiver

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/testutil"
)

// A listener is a server that records the reports of an Archiver whose State the test sets.
type listener struct {
	*Archiver
	t *testing.T

	mu      sync.Mutex // guards the rest
	reply   string     // "" for silence
	reports []string
}

func withReports(t *testing.T, test func(l *listener)) {
	synctest.Test(t, func(t *testing.T) {
		l := &listener{t: t, reply: "OK\r\n"}
		var output strings.Builder
		l.Archiver = New(Config{Dial: l.accept, Timeout: 5 * time.Second, Log: slog.New(slog.NewTextHandler(&output, nil))})
		defer l.startReports(t.Context())()
		time.Sleep(reportPause / 2)
		test(l)
		if output.Len() > 0 {
			t.Errorf("the reports have logged %q", &output)
		}
	})
}

func (l *listener) accept(context.Context) (net.Conn, error) {
	client, server := net.Pipe()
	go func() {
		for lines := bufio.NewScanner(server); lines.Scan(); {
			l.mu.Lock()
			l.reports = append(l.reports, strings.TrimPrefix(lines.Text(), "backup_archived "))
			reply := l.reply
			l.mu.Unlock()
			if reply != "" {
				io.WriteString(server, reply)
			}
		}
	}()
	return client, nil
}

func (l *listener) answer(reply string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reply = reply
}

// want holds a state for some seconds, and compares the reports of that time.
func (l *listener) want(state State, seconds time.Duration, reports string) {
	l.t.Helper()
	l.update(func(s *State) { *s = state })
	time.Sleep(seconds * time.Second)
	l.mu.Lock()
	defer l.mu.Unlock()
	if got := strings.Join(l.reports, ", "); got != reports {
		l.t.Fatalf("with %+v: got the reports %q, want %q", state, got, reports)
	}
	l.reports = nil
}

func TestReports(t *testing.T) {
	withReports(t, func(l *listener) {
		l.want(State{}, 100, "")
		l.want(State{Identity: "a", Empty: true}, 30, "") // it is starting
		l.want(State{Identity: "a", Restorable: 5}, 5, "a 5")
		l.want(State{Identity: "a", Restorable: 7}, 15, "a 7, a 7")
		l.want(State{Identity: "a"}, 200, "a 0")
		l.want(State{Identity: "a", Restorable: 9}, 5, "a 9")
		l.want(State{Identity: "a", Restorable: 8}, 5, "a 0, a 8") // the loss has fallen between two reports
		l.want(State{Identity: "a", Standby: true}, 200, "")
		l.want(State{Identity: "a", Standby: true, Restorable: 6}, 5, "a 6")
		l.want(State{Identity: "a", Standby: true, Empty: true}, 200, "a 0")
		l.want(State{Identity: "b", Standby: true, Empty: true}, 200, "")
		l.want(State{Identity: "c", Empty: true}, 200, "c 0") // the archive was emptied while no archiver ran
		l.want(State{Identity: "d", Gap: 1}, 200, "")
	})
}

func TestReportsThatFail(t *testing.T) {
	withReports(t, func(l *listener) {
		state := State{Identity: "a", Restorable: 5}
		l.answer("ERROR\r\n") // as version 0.5.0 does
		l.want(state, 120, "a 5, a 5")
		l.answer("")
		l.want(state, 10, "a 5, a 5")
		l.answer("OK\r\n")
		l.want(state, 10, "a 5")
	})
}

func TestReportMutants(t *testing.T) {
	t.Parallel()
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "a loss is not reported", Test: "TestReports", File: "report.go",
			Old: "case s.Restorable < r.reported &&", New: "case !active && s.Restorable < r.reported &&",
		},
		{
			Name: "a starting archiver withdraws the reports", Test: "TestReports", File: "report.go",
			Old: "unchanged >= emptyWait", New: "(unchanged >= emptyWait || active)",
		},
		{
			Name: "a gap withdraws the reports", Test: "TestReports", File: "report.go",
			Old: "s.Empty &&", New: "(active || s.Empty) &&",
		},
		{
			Name: "an old server is asked all the time", Test: "TestReportsThatFail", File: "report.go",
			Old: "if errors.Is(err, logstream.ErrRefused) {", New: "if errors.Is(err, logstream.ErrRefused) && !active {",
		},
	})
}
