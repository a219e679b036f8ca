package archive

import (
	"fmt"
	"io"
	"time"

	"weensydb/internal/cli/progress"
)

// linePause is the time before each line of progress.
const linePause = 10 * time.Second

// steps shows the progress of one step after another: as a bar on a terminal, and as lines elsewhere.
type steps struct {
	out  io.Writer
	bar  *progress.Progress // nil before the first
	told time.Time          // the last line, or the start
}

func newSteps(out io.Writer) *steps { return &steps{out: out, told: time.Now()} }

// show takes a total of -1 as unknown.
func (s *steps) show(step string, done, total int64) {
	if s.bar == nil || s.bar.Doing != step {
		s.end()
		s.bar = progress.NewBar(step, s.out)
		s.bar.Items = true
	}
	if s.bar.Bars {
		s.bar.Show(done, total)
		return
	}
	if time.Since(s.told) < linePause {
		return
	}
	s.told = time.Now()
	if total > 0 {
		fmt.Fprintf(s.out, "%s: %d%%\n", step, 100*done/total)
	} else {
		fmt.Fprintf(s.out, "%s: %d\n", step, done)
	}
}

func (s *steps) end() {
	if s.bar != nil {
		s.bar.End()
	}
}
