// Package progress reports the progress of long operations.
package progress

import (
	"cmp"
	"io"
	"log/slog"
	"time"

	"github.com/docker/go-units"
	"github.com/schollz/progressbar/v3"

	"weensydb/internal/cli/session"
)

// Progress is shown as a bar on a terminal and as log lines elsewhere. Nothing is shown
// for a short operation.
type Progress struct {
	Doing string // "recovering"; it may change on the way
	Verb  string // labels the amount in the log; "read" if empty
	Items bool   // they are counted, not bytes
	out   io.Writer
	Bars  bool // there is a terminal to draw on
	log   *slog.Logger
	bar   *progressbar.ProgressBar
	began time.Time
	told  time.Time
}

const (
	progressPatience = time.Second      // before anything is said
	progressPause    = 10 * time.Second // between two lines
)

// New starts reporting an operation, described by doing.
func New(doing string, out io.Writer, log *slog.Logger) *Progress {
	now := time.Now()
	return &Progress{Doing: doing, out: out, Bars: session.IsTerminal(out), log: log, began: now, told: now.Add(progressPatience - progressPause)}
}

// NewBar is New for an operation that shows nothing without a terminal.
func NewBar(doing string, out io.Writer) *Progress {
	return New(doing, out, slog.New(slog.DiscardHandler))
}

// Show reports that done of total bytes or items are complete. A total of -1 is unknown.
func (p *Progress) Show(done, total int64) {
	now := time.Now()
	switch {
	case now.Sub(p.began) < progressPatience:
	case p.Bars:
		if p.bar == nil {
			p.bar = progressbar.NewOptions64(total, progressbar.OptionSetWriter(p.out),
				progressbar.OptionSetDescription(p.Doing), progressbar.OptionShowBytes(!p.Items), progressbar.OptionClearOnFinish())
		}
		if total >= 0 {
			p.bar.ChangeMax64(total)
		}
		p.bar.Set64(done)
		p.bar.Describe(p.Doing)
	case now.Sub(p.told) >= progressPause:
		p.told = now
		p.log.Info(p.Doing, cmp.Or(p.Verb, "read"), units.BytesSize(float64(done)), "of", units.BytesSize(float64(total)))
	}
}

// End removes the bar.
func (p *Progress) End() {
	if p.bar != nil {
		p.bar.Finish()
	}
}
