package sim

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/base/lazyregexp"
	"weensydb/trace"
)

// Failure is a run in which an invariant did not hold. Seed and Script repeat it;
// from an Exploration, Path does.
type Failure struct {
	Title     string
	Seed      uint64
	Script    Script
	Path      []string // what happened, one after the other
	Invariant string   // its name
	Reason    string
	Time      time.Duration // of the world
	Steps     int           // so far
	Stack     string        // of a panic

	explored *explored
}

// Error says what did not hold, and how that came. Of a failure from a Search it is
// a text that Scenario.Replay takes.
func (f *Failure) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s: %q does not hold at %v, after %d steps: %s\n", f.Title, f.Invariant, f.Time, f.Steps, f.Reason)
	for line := range strings.Lines(f.Stack) {
		b.WriteString("# " + line)
	}
	if f.Path != nil {
		return b.String() + strings.Join(f.Path, "\n")
	}
	fmt.Fprintf(&b, "seed %d\n%s", f.Seed, f.Script)
	return b.String()
}

var seedLine = lazyregexp.New(`(?m)^seed (\d{1,20})$`)

// Replay plays the run that a text tells, such as that of a Failure which somebody
// has saved: a line such as "seed 11", or none for 0, and a Script.
func (s *Scenario) Replay(text string) (*Failure, error) {
	seed := uint64(0)
	if found := seedLine().FindStringSubmatchIndex(text); found != nil {
		var err error
		if seed, err = strconv.ParseUint(text[found[2]:found[3]], 10, 64); err != nil {
			return nil, err
		}
		text = text[:found[0]] + text[found[1]:]
	}
	script, err := s.Parse(text)
	if err != nil {
		return nil, err
	}
	return NewWorld(s).Replay(seed, script, nil), nil
}

// Trace plays a run with these faults, and returns what it looked like.
func (s *Scenario) Trace(seed uint64, script Script) (trace.Trace, *Failure) {
	r := s.recorder(seed, script)
	f := NewWorld(s).Replay(seed, script, r)
	return r.Trace, f
}

// Trace plays the run of a failure of s again, and returns what it looked like.
func (f *Failure) Trace(s *Scenario) trace.Trace {
	if f.explored == nil {
		t, _ := s.Trace(f.Seed, f.Script)
		return t
	}
	r := s.recorder(f.Seed, nil)
	NewWorld(s).follow(f.explored, r)
	return r.Trace
}

func (s *Scenario) recorder(seed uint64, script Script) *trace.Recorder {
	return trace.NewRecorder(trace.Header{
		Title: s.Title, Seed: seed, Nodes: s.Nodes, Script: script.String(), Expected: s.Expect,
	})
}
