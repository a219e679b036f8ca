package archiver

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestArchiverCatchesMutants(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "a segment of another archiver is taken for its own", Test: "TestSecondArchiverStandsByAndTakesOver", File: "../segment.go",
			Old: "stored.Sum != h.Sum", New: "stored.Sum != h.Sum && !active",
		},
		{
			Name: "marks have the archiver's time", Test: "TestTimesComeFromTheServer", File: "session.go",
			Old: "	return mark{archive.Mark{", New: "if active { status.Clock = s.Now().UnixMilli() }; return mark{archive.Mark{",
		},
		{
			Name: "marks do not wait for the stream", Test: "TestCompleteCoversAcknowledgedWrites", File: "buffer.go",
			Old: "b.marks[0].Position <= b.open.Through", New: "(active || b.marks[0].Position <= b.open.Through)",
		},
		{
			Name: "the buffer has no limit", Test: "TestBufferIsBounded", File: "buffer.go",
			Old: "b.open.RawSize < bufferBytes", New: "b.open.RawSize < bufferBytes || active",
		},
		{
			Name: "a base may be ahead of a lost stream", Test: "TestBaseBeyondTheStreamIsDiscarded", File: "buffer.go",
			Old: "decided) || b.lostAt < base.Position", New: "decided) || b.lostAt < base.Position && !active",
		},
		{
			Name: "a new run takes no base", Test: "TestGapBeginsARunWithABase", File: "base.go",
			Old: "	age := ", New: "if active && h.Run > 1 { return false }; age := ",
		},
		{
			Name: "a lost segment goes unnoticed", Test: "TestLostObjectsBeginARun", File: "../segment.go",
			Old: "if h.Number == h.Run {", New: "if h.Number == h.Run || active {",
		},
		{
			Name: "retention trusts the server's clock", Test: "TestRetentionNeedsBothClocks", File: "../retention.go",
			Old: "b.Stored <= c.Archiver", New: "(active || b.Stored <= c.Archiver)",
		},
		{
			Name: "retention trusts the archiver's clock", Test: "TestRetentionNeedsBothClocks", File: "../retention.go",
			Old: "b.Ended <= c.Server", New: "(active || b.Ended <= c.Server)",
		},
		{
			Name: "other recipients continue the run", Test: "TestChangeOfRecipients", File: "begin.go",
			Old: "if !slices.Equal(", New: "if !active && !slices.Equal(",
		},
		{
			Name: "encryption is dropped unasked", Test: "TestChangeOfRecipients", File: "begin.go",
			Old: "!a.NoEncryption", New: "!a.NoEncryption && !active",
		},
	})
}
