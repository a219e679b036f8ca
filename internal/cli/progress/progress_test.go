package progress

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/testutil"
)

// work completes 1,024 bytes or items in each millisecond, and returns the output.
func work(t *testing.T, start func(io.Writer) *Progress, duration time.Duration, total int64) string {
	var out strings.Builder
	synctest.Test(t, func(*testing.T) {
		p := start(&out)
		defer p.End()
		for ms := range duration.Milliseconds() {
			p.Show(ms<<10, total)
			time.Sleep(time.Millisecond)
		}
	})
	return out.String()
}

func lines(out io.Writer) *Progress { return NewLines("importing", out) }

func keys(out io.Writer) *Progress {
	p := lines(out)
	p.Items, p.Unit = true, "keys"
	return p
}

func terminal(out io.Writer) *Progress {
	p := lines(out)
	p.Bars = true
	return p
}

func TestLines(t *testing.T) {
	barOnly := func(out io.Writer) *Progress { return NewBar("receiving", out) }
	for name, c := range map[string]struct {
		start    func(io.Writer) *Progress
		duration time.Duration
		total    int64
		want     string
	}{
		"short":               {lines, lineInterval, 100 << 20, ""},
		"short on a terminal": {terminal, initialDelay, 100 << 20, ""},
		"only a bar":          {barOnly, 11 * time.Second, 100 << 20, ""},
		"no total":            {lines, 11 * time.Second, -1, "importing: 9.766MiB, 1000KiB/s\n"},
		"long": {lines, 21 * time.Second, 100 << 20, "importing: 9.766MiB of 100MiB, 1000KiB/s, 1m33s left\n" +
			"importing: 19.53MiB of 100MiB, 1000KiB/s, 1m23s left\n"},
		"low estimate": {keys, 21 * time.Second, 15e6, "importing: 10240000 of 15000000 keys, 1024000/s, 5s left\n" +
			"importing: 20480000 keys, 1024000/s\n"},
	} {
		if got := work(t, c.start, c.duration, c.total); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLog(t *testing.T) {
	start := func(out io.Writer) *Progress { return New("recovering", out, slog.New(slog.NewTextHandler(out, nil))) }
	got := work(t, start, lineInterval, 100<<20)
	if !strings.HasSuffix(got, "msg=recovering read=1000KiB of=100MiB\n") || strings.Count(got, "\n") != 1 {
		t.Errorf("the log is %q", got)
	}
}

func TestBar(t *testing.T) {
	for total, wanted := range map[int64][]string{
		4000 << 10: {"importing: 1000KiB, 1000KiB/s, 3s left  25%", "2s left  50%"},
		1500 << 10: {"1s left  66%", "importing: 1.953MiB, 1000KiB/s"},
		-1:         {"importing: 1000KiB, 1000KiB/s"},
	} {
		got := work(t, terminal, 3*time.Second, total)
		if len(got) > 8<<10 {
			t.Fatalf("drawing for two seconds takes %d bytes", len(got))
		}
		for _, want := range wanted {
			if !strings.Contains(got, want) {
				t.Errorf("%q lacks %q", got, want)
			}
		}
		if strings.Contains(got, "\n") || !strings.HasSuffix(got, strings.Repeat(" ", 30)+"\r") {
			t.Errorf("the bar is not removed: %q", got)
		}
	}
}

func TestMutantsAreCaught(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "every call draws", Test: "TestBar", File: "progress.go",
			Old: "p.nextDraw = now.Add(drawInterval)", New: "if !active { p.nextDraw = now.Add(drawInterval) }",
		},
		{
			Name: "a short run prints a line", Test: "TestLines", File: "progress.go",
			Old: "p.nextLine = p.began.Add(lineInterval)", New: "if !active { p.nextLine = p.began.Add(lineInterval) }",
		},
	})
}

func TestSecondPassHasItsOwnRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := keys(&out)
		time.Sleep(time.Hour)
		p.Show(1000, 1000)
		p.Show(0, 1000)
		time.Sleep(lineInterval)
		p.Show(600, 1000)
		if !strings.HasSuffix(out.String(), "600 of 1000 keys, 60/s, 7s left\n") {
			t.Errorf("got %q", out.String())
		}
	})
}
