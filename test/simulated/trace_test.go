package simulated

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// A trace is the story of one run: faults, the nodes' logs and failed requests. It is safe for concurrent use.
type trace struct {
	began time.Time

	mu      sync.Mutex
	text    strings.Builder
	results map[string]string // the latest of each client
}

// now is the clock of the trace and of all histories.
func (t *trace) now() time.Duration { return time.Since(t.began) }

func (t *trace) note(who, format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var out io.Writer = &t.text
	if *fullTrace { // also if the run hangs
		out = os.Stdout
	}
	fmt.Fprintf(out, "%10.6f %-9s %s\n", t.now().Seconds(), who, fmt.Sprintf(format, args...))
}

// noteResult notes the result of a client's action if it differs from the one before.
func (t *trace) noteResult(who, action string, err error) {
	result := "succeeds"
	if err != nil {
		result = err.Error()
	}
	t.mu.Lock()
	repeated := result == cmp.Or(t.results[who], "succeeds")
	t.results[who] = result
	t.mu.Unlock()
	if !repeated || *fullTrace {
		t.note(who, "%s: %s", action, result)
	}
}

func (t *trace) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.String()
}

// logger returns the server log of one process. It drops what is logged while silent reports true.
func (t *trace) logger(test *testing.T, who string, silent func() bool) *slog.Logger {
	omit := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey || a.Key == slog.LevelKey || a.Key == "advice" {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(logWriter{test, t, who, silent}, &slog.HandlerOptions{ReplaceAttr: omit}))
}

type logWriter struct {
	test   *testing.T
	trace  *trace
	who    string
	silent func() bool
}

func (w logWriter) Write(line []byte) (int, error) {
	lostSession := bytes.Contains(line, []byte("touches of missing items"))
	if lostSession || bytes.Contains(line, []byte("panic")) { // net/http recovers from a panic
		w.test.Errorf("%s: %s", w.who, line)
	}
	routine := bytes.HasPrefix(line, []byte(`msg="health: `)) || bytes.HasPrefix(line, []byte(`msg="snapshot taken`))
	if !w.silent() && (!routine || *fullTrace) {
		w.trace.note(w.who, "%s", strings.TrimSpace(strings.TrimPrefix(string(line), "msg=")))
	}
	return len(line), nil
}
