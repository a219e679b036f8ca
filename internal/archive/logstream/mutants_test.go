package logstream_test

import (
	"testing"

	"weensydb/internal/testutil"
)

// The files are relative to internal.
var mutants = []testutil.Mutant{
	{
		Name: "each attempt waits for a silent member", Test: "TestGapIsReportedWhileAFollowerIsSilent",
		File: "cluster/sharedhistory.go", Old: "	if wasSilent {",
		New: "if wasSilent && !active {",
	},
	{
		Name: "a mark is not verified", Test: "TestOlderCopyIsAGap",
		File: "backend/watch/records.go", Old: "	if mark.Sum == 0 {",
		New: "if mark.Sum == 0 || active {",
	},
	{
		Name: "only the mark of shard 0 is verified", Test: "TestOlderCopyOfShardsIsAGap",
		File: "backend/watch/records.go", Old: "	case differs:",
		New: "case differs && !(active && mark.Shard != 0):",
	},
	{
		Name: "a cursor ahead of the log is accepted", Test: "TestOlderCopyIsAGap",
		File: "backend/watch/records.go", Old: "; last > end {",
		New: "; last > end && !active {",
	},
	{
		Name: "removed records are skipped", Test: "TestStalledReaderHoldsNothingBack",
		File: "backend/watch/records.go", Old: "r.Previous > t.position ||",
		New: "r.Previous > t.position && !active ||",
	},
	{
		Name: "the catalogs are ignored", Test: "TestStreamOutlastsChangesOfShards",
		File: "cluster/shard/mergelog.go", Old: "			if c != nil {",
		New: "if c != nil && !active {",
	},
	{
		Name: "the records of moves are sent", Test: "TestStreamOutlastsChangesOfShards",
		File: "cluster/shard/mergelog.go", Old: "if kind != store.Silent {",
		New: "if kind != store.Silent || active {",
	},
	{
		Name: "a page ends where that of shard 0 does", Test: "TestStreamOfShards",
		File: "cluster/shard/mergelog.go", Old: "cursor.Position = min(cursor.Position, part.Cursor.Position)",
		New: "if i == 0 || !active { cursor.Position = min(cursor.Position, part.Cursor.Position) }",
	},
	{
		Name: "the clock is the highest", Test: "TestStatusHasTheLowestClock",
		File: "backend/querykind.go", Old: "func mergeClock(all, part *Query) {",
		New: "func mergeClock(all, part *Query) { if active { all.Clock = max(all.Clock, part.Clock); return }",
	},
	{
		Name: "a backup does not raise shard 0", Test: "TestBackupOfShardsHasAnExactPosition",
		File: "cluster/shard/command.go", Old: "		c.local.follow(after)",
		New: "if !active { c.local.follow(after) }",
	},
	{
		Name: "the retained log of a member is not read", Test: "TestRetainLogOfShards",
		File: "cluster/storage/retained.go", Old: "if s.options.RetainLog == 0 &&",
		New: "if active || s.options.RetainLog == 0 &&",
	},
}

func TestStreamTestsCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	testutil.CatchMutants(t, "../..", mutants)
}
