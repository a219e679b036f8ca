package admin

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/internal/storage/wal"
)

// InspectCommand describes a data directory or a backup without contacting a server.
type InspectCommand struct {
	Path    string `arg:"" name:"PATH" help:"A backup ('-' is standard input), or a data directory that no server is using."`
	Records bool   `env:"-" help:"Print every item and log record as a line of JSON, instead of the summary."`
}

// Help returns the detailed help text.
func (*InspectCommand) Help() string {
	return `Runs the same checks as recovery and modifies nothing. The last line is the result: "whole" (intact), "whole up to a torn tail" (recovery will discard an incomplete or damaged last write), or "damaged" (corrupt; the server will not start).

With --records, any result other than "whole" goes to standard error. Keys and values that are not text appear as key_base64 and value_base64.`
}

// Run executes the command.
func (c *InspectCommand) Run(s *session.Session) error {
	isDir, err := checkPath(c.Path)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(s.Stdout, 64<<10)
	if !isDir {
		return inspectBackup(s, c.Path, c.Records, out)
	}
	d := &dump{silent: !c.Records, out: out}
	in, err := inspect(s, c.Path, d, !c.Records)
	if d.failed != nil {
		return exit.Ended(d.failed)
	}
	if err := explainInspect(c.Path, in, err); err != nil {
		return err
	}
	if c.Records {
		return cmp.Or(exit.Ended(out.Flush()), remark(s, d, in, err))
	}
	d.reportMember(out)
	report(out, in)
	fmt.Fprintln(out, d.verdict(in, err))
	if flushed := out.Flush(); flushed != nil || err == nil {
		return exit.Ended(flushed)
	}
	return &exit.Failure{Code: exit.CodeRefused, Err: nil} // the verdict says why
}

// inspect reads a directory. A bar and lines would get in each other's way.
func inspect(s *session.Session, dir string, d *dump, withBar bool) (*wal.Inspection, error) {
	o := wal.InspectOptions{Dir: dir, OnSnapshot: d.snapshot, OnRecord: d.record}
	bar := progress.NewBar("inspecting", s.Stderr)
	if withBar {
		o.Progress = bar.Show
	}
	in, err := wal.Inspect(o)
	bar.End()
	if err == nil && d.member != nil {
		err = d.member.Finish()
	}
	return in, err
}

// explainInspect says why there is nothing to tell of a directory; nil: there is.
func explainInspect(dir string, in *wal.Inspection, err error) error {
	switch {
	case errors.Is(err, wal.ErrInUse):
		return exit.Refused("%s is in use: stop the server first, or inspect a copy of the directory (%w)", dir, err)
	case errors.Is(err, wal.ErrNoLog):
		return exit.Misused("%s contains no database: no write-ahead log found", dir)
	case in.Control.Copies == 0 && !backupfile.IsDamage(err): // nothing could be read
		return err
	}
	return nil
}

// remark tells on standard error what the records alone do not.
func remark(s *session.Session, d *dump, in *wal.Inspection, err error) error {
	if err != nil {
		return exit.Refused("%s", d.verdict(in, err))
	}
	if in.Recovery.Cut.Bytes > 0 || in.Recovery.MayLackSegments || d.sharded.Load() {
		fmt.Fprintln(s.Stderr, "weensydb:", d.verdict(in, nil))
	}
	return nil
}

// verdict is the one line that tells whether the log is whole.
func verdict(in *wal.Inspection, err error) string {
	var faults []string
	for _, e := range exit.JoinMistakes(nil, err) {
		var damage *wal.DamageError
		if errors.As(e, &damage) {
			faults = append(faults, fmt.Sprintf("%s at byte %d: %s", damage.File, damage.Offset, damage.Reason))
		} else {
			faults = append(faults, e.Error())
		}
	}
	found := in.Recovery
	switch {
	case backupfile.IsDamage(err):
		return "damaged: " + textio.Line(strings.Join(faults, "; "))
	case err != nil: // of a newer version, or the disk refuses
		return "not readable: " + textio.Line(strings.Join(faults, "; "))
	}
	state, tail, warning := "whole", "", ""
	if found.Cut.Bytes > 0 {
		tail = fmt.Sprintf(" up to a torn tail of %d bytes at byte %d of %s, which recovery will discard", found.Cut.Bytes, found.Cut.Offset, textio.Line(found.Cut.File))
	}
	if found.MayLackSegments {
		state, warning = "readable", ", but the newest segments may be missing (version 0.1.0 left no spare segment)"
	}
	return state + tail + warning + ": " + counted(found)
}

func counted(found wal.Recovery) string {
	log := textio.Plural(found.Records, "record", "records") + " in " + textio.Plural(found.Batches, "batch", "batches")
	if found.Snapshot > 0 {
		return fmt.Sprintf("a snapshot of position %d, and a log of %s", found.Snapshot, log)
	}
	return log
}

func printField(out io.Writer, name, format string, args ...any) {
	fmt.Fprintf(out, "%-10s%s\n", name, fmt.Sprintf(format, args...))
}

// report prints what the control file says, and a line for each segment.
func report(out io.Writer, in *wal.Inspection) {
	c := in.Control
	if c.Copies == 0 { // it could not be read, and nothing without it
		return
	}
	printField(out, "log", "%016x, format %d", c.Identity, c.Version)
	if c.Copies < 2 {
		printField(out, "control", "one of its two copies is damaged; recovery will rewrite it from the other")
	} else {
		printField(out, "control", "both copies are valid")
	}
	switch {
	case c.Clean:
		printField(out, "stopped", "cleanly, at byte %d of segment %d", c.EndOffset, c.EndSegment)
	case c.Newest == 0:
		printField(out, "stopped", "never: no server has run on it yet")
	default:
		printField(out, "stopped", "not cleanly: the process or the machine crashed")
	}
	printField(out, "claimed", "positions up to %d, IDs up to %d", c.Positions, c.IDs)
	printField(out, "next", "position %d, ID %d", c.NextPosition, c.NextID)
	reportSnapshots(out, in.Snapshots)
	const row = "%-20s  %10v  %10v  %8v  %10v  %10v  %10v  %s\n"
	fmt.Fprintf(out, "\n"+row, "segment", "bytes", "used", "batches", "records", "first", "last", "state")
	for _, s := range in.Segments {
		state := string(s.State)
		if s.Torn > 0 {
			state = fmt.Sprintf("torn: %d bytes from byte %d on", s.Torn, s.Used)
		}
		first, last := any("-"), any("-")
		if s.Records > 0 {
			first, last = s.First, s.Last
		}
		fmt.Fprintf(out, row, s.Name, s.Size, s.Used, s.Batches, s.Records, first, last, state)
	}
	fmt.Fprintln(out)
}
