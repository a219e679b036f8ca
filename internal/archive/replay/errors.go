package replay

import (
	"errors"
	"fmt"

	"weensydb/internal/archive"
)

// The reasons of a TargetError.
var (
	ErrOutside           = errors.New("is outside of what can be restored")
	ErrGap               = errors.New("is in a gap of the archive")
	ErrAmbiguousTime     = errors.New("is ambiguous, because a clock was set back or the clocks differ")
	ErrAmbiguousPosition = errors.New("is in more than one run")
	ErrAmbiguousDatabase = errors.New("needs --database, because the archive has several databases")
)

// A TargetError says that the target does not select exactly one state.
type TargetError struct {
	Target Target
	Reason error

	Candidates []Candidate // with ErrAmbiguousTime
	Ranges     []Range     // with the other reasons: what can be restored
	Detail     string      // may be empty
	Damage     error       // of the archive, which may be the cause; or nil
}

// A Candidate is the last position before a time, at one of its occurrences.
type Candidate struct {
	Run      uint64 // 0 in a data directory
	Position uint64
}

// A Range is a part of a database's history that can be restored.
type Range struct {
	Database    string
	Run         uint64 // 0 in a data directory
	First, Last archive.Mark
}

func (e *TargetError) Error() string {
	text := fmt.Sprintf("%v %v", e.Target, e.Reason)
	if e.Detail != "" {
		text += ": " + e.Detail
	}
	if e.Damage != nil {
		text += fmt.Sprintf("; %v", e.Damage)
	}
	return text
}

// Is reports whether target is the Reason.
func (e *TargetError) Is(target error) bool { return target == e.Reason }

// Unwrap returns the Damage.
func (e *TargetError) Unwrap() error { return e.Damage }

// Choices describes each of the Candidates and Ranges in a line.
func (e *TargetError) Choices() (lines []string) {
	for _, c := range e.Candidates {
		lines = append(lines, fmt.Sprintf("one occurrence is --position %d%s", c.Position, runFlag(c.Run)))
	}
	for _, r := range e.Ranges {
		line := fmt.Sprintf("restorable: %s to %s, positions %d to %d",
			archive.TimeText(r.First.Time), archive.TimeText(r.Last.Time), r.First.Position, r.Last.Position)
		if r.Run != 0 {
			line += fmt.Sprintf(" (--database %s%s)", r.Database, runFlag(r.Run))
		}
		lines = append(lines, line)
	}
	return lines
}

func runFlag(run uint64) string {
	if run == 0 {
		return ""
	}
	return fmt.Sprintf(" --run %d", run)
}

// ErrInconsistent says that intact records contradict each other.
var ErrInconsistent = errors.New("the log is inconsistent")

// ErrNoShard says that Options.Shard did not exist at the target.
var ErrNoShard = errors.New("the database had no such shard at the target")
