package progress

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

// TestProgress: what takes long is told, as a bar on a terminal and as few lines
// elsewhere; what does not is not.
func TestProgress(t *testing.T) {
	for _, c := range []struct {
		name  string
		bars  bool
		since time.Duration // the beginning
		want  string
		lines int
	}{
		{"short", false, 0, "", 0},
		{"short on a terminal", true, 0, "", 0},
		{"long", false, 2 * progressPatience, "read=50MiB of=100MiB", 1},
		{"long on a terminal", true, 2 * progressPatience, "50%", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out strings.Builder
			p := New("recovering", &out, slog.New(slog.NewTextHandler(&out, nil)))
			p.Bars = c.bars
			p.began, p.told = p.began.Add(-c.since), p.told.Add(-c.since)
			p.Show(50<<20, 100<<20)
			p.Show(51<<20, 100<<20)
			p.End()
			if got := out.String(); !strings.Contains(got, c.want) || strings.Count(got, "\n") != c.lines || c.want == "" && got != "" {
				t.Errorf("got %q, want %q in %d lines", got, c.want, c.lines)
			}
		})
	}
}

// TestProgressWithoutEnd: how much there will be is not always known.
func TestProgressWithoutEnd(t *testing.T) {
	var out strings.Builder
	p := New("listing", &out, slog.New(slog.DiscardHandler))
	p.Bars, p.Items = true, true
	p.began = p.began.Add(-2 * progressPatience)
	for done := range int64(200) {
		p.Show(done, -1)
	}
	p.Doing = "still listing"
	p.Show(200, -1)
	p.End()
	if !strings.Contains(out.String(), "listing") || !strings.Contains(out.String(), "still") {
		t.Errorf("%q", &out)
	}
}
