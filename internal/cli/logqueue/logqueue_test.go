package logqueue

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
)

func TestStalledReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, out := io.Pipe()
		w := New(out)
		io.WriteString(w, "first\n")
		synctest.Wait()
		line := strings.Repeat("x", 1023) + "\n"
		for range maxQueued/len(line) + 7 {
			io.WriteString(w, line)
		}
		w.Close() // returns although nothing was read
		go func() { <-w.done; out.Close() }()
		got, _ := io.ReadAll(r)
		rest, ok := strings.CutPrefix(string(got), "first\n"+strings.Repeat(line, maxQueued/len(line)))
		if !ok || !strings.HasSuffix(rest, "count=7\n") {
			t.Errorf("after the queued lines: %.200q", rest)
		}
	})
}
