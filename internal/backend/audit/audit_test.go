package audit

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func wantCount(t *testing.T, logged, line string, want int) {
	t.Helper()
	if got := strings.Count(logged, line); got != want {
		t.Errorf("%d times %q, want %d, in:\n%s", got, line, want, logged)
	}
}

func TestAFloodHidesNothingElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		l := New(slog.New(slog.NewTextHandler(&out, nil)))
		for range 100 {
			l.Denied(Action{Name: "flush_all", User: "app", Remote: "a"})
			l.Requested(Action{Name: "delete_prefix", User: "app", Remote: "a"})
		}
		l.Requested(Action{Name: "flush_all", User: "app", Remote: "b"})
		l.Ended(Action{Name: "flush_all", User: "app"}, errors.New("no\nleader"))
		l.Requested(Action{Name: "delete_prefix", User: "root", Details: []slog.Attr{Text("prefix", []byte("\x1b user=x\n"))}})
		synctest.Sleep(2 * window)
		wantCount(t, out.String(), `denied" action=flush_all user=app others=99`, 1)
		for range 3 {
			l.Denied(Action{Name: "flush_all", User: "app", Remote: "a"})
		}
		l.Close()
		for line, want := range map[string]int{
			`denied" action=flush_all remote=a user=app`:            2,
			`denied" action=flush_all user=app others=2`:            1,
			`requested" action=delete_prefix remote=a user=app`:     10,
			`requested" action=delete_prefix user=app others=90`:    1,
			`requested" action=flush_all remote=b user=app`:         1,
			`failed" action=flush_all user=app err="no\nleader"`:    1,
			`action=delete_prefix prefix="\x1b user=x\n" user=root`: 1,
		} {
			wantCount(t, out.String(), line, want)
		}
	})
}

func TestAStalledLoggerBlocksNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, out := io.Pipe()
		l := New(slog.New(slog.NewTextHandler(out, nil)))
		for range 100 {
			l.Denied(Action{Name: "get"})
			time.Sleep(2 * window)
		}
		go func() {
			l.Close()
			out.Close()
		}()
		logged, _ := io.ReadAll(in)
		wantCount(t, string(logged), "\n", 3)
		wantCount(t, string(logged), "others=98", 1)
	})
}
