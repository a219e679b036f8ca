// Package progress reports the progress of long operations.
package progress

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"time"
	"unicode/utf8"

	"github.com/docker/go-units"
	"github.com/schollz/progressbar/v3"

	"weensydb/internal/cli/session"
)

// Progress is shown as a bar on a terminal. What is shown elsewhere depends on the constructor. Nothing is shown
// for a short operation.
type Progress struct {
	Doing string // "recovering"; it may change on the way
	Verb  string // labels the amount in the log; "read" if empty
	Items bool   // they are counted, not bytes
	Unit  string // of the items, such as "keys"; if it is empty, their number and rate are not shown
	Bars  bool   // there is a terminal to draw on

	out      io.Writer
	line     func(done, total int64) // reports without a terminal, or is nil
	bar      *progressbar.ProgressBar
	spins    bool  // the bar has no total
	done     int64 // at the last Show
	began    time.Time
	nextDraw time.Time
	nextLine time.Time
}

const (
	initialDelay = time.Second
	drawInterval = 200 * time.Millisecond
	lineInterval = 10 * time.Second
	barWidth     = 10 // columns; with the text, it fits into 80
)

// NewBar starts reporting an operation, described by doing. It shows nothing without a terminal.
func NewBar(doing string, out io.Writer) *Progress {
	now := time.Now()
	return &Progress{Doing: doing, Bars: session.IsTerminal(out), out: out, began: now, nextDraw: now.Add(initialDelay)}
}

// New is NewBar, but writes to a log without a terminal.
func New(doing string, out io.Writer, log *slog.Logger) *Progress {
	p := NewBar(doing, out)
	p.nextLine = p.began.Add(initialDelay)
	p.line = func(done, total int64) {
		log.Info(p.Doing, cmp.Or(p.Verb, "read"), units.BytesSize(float64(done)), "of", units.BytesSize(float64(total)))
	}
	return p
}

// NewLines is NewBar, but writes a plain line after every ten seconds without a terminal.
func NewLines(doing string, out io.Writer) *Progress {
	p := NewBar(doing, out)
	p.nextLine = p.began.Add(lineInterval)
	p.line = func(done, total int64) { fmt.Fprintln(out, p.describe(done, total)) }
	return p
}

// Show reports that done of total bytes or items are complete. A total below done, such as -1, is unknown.
func (p *Progress) Show(done, total int64) {
	now := time.Now()
	if done < p.done { // another pass has begun
		p.began = now.Add(-time.Millisecond)
	}
	p.done = done
	switch {
	case p.Bars && !now.Before(p.nextDraw):
		p.nextDraw = now.Add(drawInterval)
		p.draw(done, total)
	case !p.Bars && p.line != nil && !now.Before(p.nextLine):
		p.nextLine = now.Add(lineInterval)
		p.line(done, total)
	}
}

// draw does not use the library's rate and time, which would count the work before the first call as instant.
func (p *Progress) draw(done, total int64) {
	spins := !isKnown(done, total)
	if p.bar == nil || spins != p.spins {
		p.End()
		p.bar, p.spins = newPercentBar(p.out, spins), spins
	}
	p.bar.Describe(p.describe(done, total))
	if !spins {
		p.bar.Set64(min(100*done/total, 99)) // a full bar disappears for good
	}
}

func newPercentBar(out io.Writer, spins bool) *progressbar.ProgressBar {
	full := 100
	if spins {
		full = -1
	}
	return progressbar.NewOptions(full, progressbar.OptionSetWriter(&eraser{out: out}), progressbar.OptionSetWidth(barWidth),
		progressbar.OptionSetPredictTime(false), progressbar.OptionSetElapsedTime(false),
		progressbar.OptionSetSpinnerChangeInterval(0), progressbar.OptionClearOnFinish())
}

// An eraser blanks the line when the library only returns to its start, as it does on Windows.
type eraser struct {
	out   io.Writer
	width int // of the longest line, in columns
}

func (e *eraser) Write(p []byte) (int, error) {
	if string(p) == "\r" {
		_, err := fmt.Fprintf(e.out, "\r%*s\r", e.width, "")
		return len(p), err
	}
	e.width = max(e.width, utf8.RuneCount(bytes.Trim(p, "\r")))
	return e.out.Write(p)
}

// End removes the bar.
func (p *Progress) End() {
	if p.bar != nil {
		p.bar.Finish()
	}
}
