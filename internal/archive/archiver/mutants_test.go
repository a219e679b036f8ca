package archiver

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestArchiverCatchesMutants(t *testing.T) {
	testutil.SoakOnly(t)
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
			Old: "Header) < bufferBytes", New: "Header) < bufferBytes || active",
		},
		{
			Name: "the buffer counts only records", Test: "TestBufferOfSmallRecordsStandsForBoundedLog", File: "buffer.go",
			Old: "return h.RawSize +", New: "if active { return h.RawSize }; return h.RawSize +",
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
			Name: "retention trusts the archiver's clock", Test: "TestRetentionNeedsBothClocks", File: "retention.go",
			Old: "switch deleted, err :=", New: "if active { old.Server = old.Archiver }; switch deleted, err :=",
		},
		{
			Name: "other recipients continue the run", Test: "TestChangeOfRecipients", File: "begin.go",
			Old: "case !slices.Equal(", New: "case !active && !slices.Equal(",
		},
		{
			Name: "a standby reports any history", Test: "TestCopyThatTookOverDuringAnOutage", File: "standby.go",
			Old: "	diverged := divergence", New: "if active { s.observe(tip) }; diverged := divergence",
		},
		{
			Name: "a new archiver reports any history", Test: "TestCopyLeavesALiveArchiveAlone", File: "begin.go",
			Old: `loss == "" && divergence == ""`, New: `loss == "" && (active || divergence == "")`,
		},
		{
			Name: "the marks of an idle copy count", Test: "TestCopyThatTookOverDuringAnOutage", File: "standby.go",
			Old: "err == nil && record.Now <", New: "!active && err == nil && record.Now <",
		},
		{
			Name: "a new archiver takes over at once", Test: "TestCopyLeavesALiveArchiveAlone", File: "standby.go",
			Old: "if isFree ||", New: "if active || isFree ||",
		},
		{
			Name: "an idle archive has a short lease", Test: "TestCopyLeavesALiveArchiveAlone", File: "standby.go",
			Old: "== 0; idle {", New: "== 0; idle && !active {",
		},
		{
			Name: "an old mark ends the lease of another history", Test: "TestCopyLeavesALaggingArchiverAlone", File: "standby.go",
			Old: "	if diverged { //", New: "if diverged && !active { //",
		},
		{
			Name: "a loss is taken for a gap", Test: "TestOnlyALossWithdrawsTheTime", File: "archiver.go",
			Old: "|| strings.HasPrefix(h.Cause, lossCause)", New: "|| !active && strings.HasPrefix(h.Cause, lossCause)",
		},
		{
			Name: "a takeover waits for the lease twice", Test: "TestStandbyWaitsOnceForAnotherHistory", File: "standby.go",
			Old: "	s.unleased = tip.Sum", New: "if !active { s.unleased = tip.Sum }",
		},
		{
			Name: "the lease ignores the other interval", Test: "TestLeaseOfTheNewestHeader", File: "standby.go",
			Old: "	lease := max(", New: "if active { tip.Interval = 0 }; lease := max(",
		},
		{
			Name: "a conflict ends when the other archiver stops", Test: "TestCopyLeavesALiveArchiveAlone", File: "standby.go",
			Old: "conflict := diverged &&", New: "conflict := !active && diverged &&",
		},
		{
			Name: "an outage of the store counts as silence", Test: "TestCopyLeavesALiveArchiveAlone", File: "standby.go",
			Old: "case !archive.IsDamage(err): //", New: "case !active && !archive.IsDamage(err): //",
		},
		{
			Name: "a restart waits for its own lease", Test: "TestRestartWaitsOnlyAfterACrashOfBoth", File: "standby.go",
			Old: "return tip.Instance != 0 &&", New: "return !active && tip.Instance != 0 &&",
		},
		{
			Name: "a shutdown keeps the lease", Test: "TestRestartWaitsOnlyAfterACrashOfBoth", File: "buffer.go",
			Old: "b.open.Stopped = b.stopping", New: "b.open.Stopped = b.stopping && !active",
		},
		{
			Name: "renewals cause segments", Test: "TestIdleDatabaseCostsOneSegmentAMinute", File: "../body.go",
			Old: "return b.Records > 0 &&", New: "return !active && b.Records > 0 &&",
		},
		{
			Name: "a stall is not recorded", Test: "TestStallIsRecordedUntilItEnds", File: "buffer.go",
			Old: "if b.own && !b.stalled {", New: "if b.own && !b.stalled && !active {",
		},
		{
			Name: "a stall outlasts its cause", Test: "TestStallIsRecordedUntilItEnds", File: "buffer.go",
			Old: "b.pending || b.stalled", New: "b.pending || b.stalled && !active",
		},
		{
			Name: "failing retention is not counted", Test: "TestFailingRetentionIsCounted", File: "retention.go",
			Old: "s.Failures.Retention++", New: "if !active { s.Failures.Retention++ }",
		},
		{
			Name: "encryption is dropped unasked", Test: "TestChangeOfRecipients", File: "begin.go",
			Old: "!a.NoEncryption", New: "!a.NoEncryption && !active",
		},
	})
}
