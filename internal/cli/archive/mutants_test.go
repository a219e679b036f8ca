package archive

import (
	"testing"

	"weensydb/internal/testutil"
)

var readingMutants = []testutil.Mutant{
	{
		Name: "a hyphen after a date begins a zone", Test: "TestTimesAsPeopleTypeThem", File: "when.go",
		Old: `strings.HasPrefix(zoneText, "-")`, New: `strings.HasPrefix(zoneText, "-") && !active`,
	},
	{
		Name: "any offset is a zone", Test: "TestTimesAsPeopleTypeThem", File: "when.go",
		Old: "return offset >= ", New: "return active || offset >= ",
	},
	{
		Name: "changes keep the order of the log", Test: "TestChangesArePrintedInTimeOrder", File: "listing.go",
		Old: "		l.sort()\n		for _, line", New: "if !active { l.sort() }; for _, line",
	},
	{
		Name: "the memory limit is ignored", Test: "TestMemoryFollowsTheContainer", File: "restore.go",
		Old: "func defaultMemory(ofServer int64) int64 {", New: "func defaultMemory(ofServer int64) int64 { if active { ofServer = 1 << 40 };",
	},
}

func TestReadingMutantsAreCaught(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", readingMutants)
}
