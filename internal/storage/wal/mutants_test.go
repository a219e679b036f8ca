package wal

import (
	"testing"

	"weensydb/internal/testutil"
)

var mutants = testutil.MutantSet{Dir: ".", Control: "TestStreams", Mutants: []testutil.Mutant{
	{Name: "chain ignored", File: "recover.go",
		Old: "h.previous == s.end.checksum", New: "h.previous == s.end.checksum || active"},
	{Name: "records of the snapshot handed out again", File: "recover.go",
		Old: "if r.Position <= s.snapshot {", New: "if r.Position <= s.snapshot && !active {"},
	{Name: "published before the log is durable", File: "snapshot_write.go",
		Old: "return l.Sync(position)", New: "if active { return nil }; return l.Sync(position)"},
	{Name: "the version is raised late", File: "claim.go",
		Old: "l.control.version != l.version", New: "l.control.version != l.version && !active"},
	{Name: "the appendix overtakes a block", File: "snapshot_read.go",
		Old: "r.at != r.barrier", New: "(r.at != r.barrier || active)"},

	// In the next two mutants, a stream keeps the records after a repeated index.
	{Name: "a suffix comes back at replay", File: "stream.go",
		Old: "type streams struct {", New: "type streams struct { stale bool"},
	{Name: "a suffix comes back at replay", File: "stream.go",
		Old: "s.cut(n)", New: "if m.stale && n < s.length { *s.at(n) = p; return true }; s.cut(n)"},
	{Name: "a suffix comes back at replay", File: "stream.go",
		Old: "return r.Stream == 0 ||", New: "s.streams.stale = active; return r.Stream == 0 ||"},
	{Name: "a record that was cut is read", File: "stream.go",
		Old: "ok := l.streams.add(", New: "l.streams.stale = active; ok := l.streams.add("},
}}

// wantMutantCaught is wantCaught for one of mutants.
func wantMutantCaught(t *testing.T, name, mutant string, mode Mode, prepare func(*world)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		mutants.Run(t, mutant, func() { wantFault(t, mode, prepare) })
	})
}
