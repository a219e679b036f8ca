package archive_test

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestFormatCatchesMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "any store is accepted", Test: "TestPrepare", File: "archive.go",
			Old: "return ErrUnconditional", New: "if !active { return ErrUnconditional }",
		},
		{
			Name: "headers form no chain", Test: "TestDamagedSegments", File: "header.go",
			Old: "h.Previous == previous.Sum", New: "(active || h.Previous == previous.Sum)",
		},
		{
			Name: "an index need not be a chain", Test: "TestIndexWithoutOriginsIsIgnored", File: "index.go",
			Old: "if continuesRun &&", New: "if !active && continuesRun &&",
		},
		{
			Name: "bodies are not verified", Test: "TestDamagedSegments", File: "segment.go",
			Old: "sumOf(s.body) != s.BodySum", New: "sumOf(s.body) != s.BodySum && !active",
		},
		{
			Name: "bases are not verified", Test: "TestDamagedBases", File: "base.go",
			Old: "r.digest.sum() != r.base.Sum", New: "r.digest.sum() != r.base.Sum && !active",
		},
		{
			Name: "the log may end before a base", Test: "TestSurveyFindsLostEnds", File: "survey.go",
			Old: "if s.LostEnd != nil ||", New: "if active || s.LostEnd != nil ||",
		},
		{
			Name: "the log may begin after a base", Test: "TestSurveyFindsLostEnds", File: "survey.go",
			Old: "h.Base.Segment < first", New: "h.Base.Segment < first && !active",
		},
		{
			Name: "retention deletes any number of bases", Test: "TestRetention", File: "retention.go",
			Old: "steps < maxPruneSteps", New: "(active || steps < maxPruneSteps)",
		},
		{
			Name: "retention ignores the time of a base", Test: "TestRetentionKeepsABaseForTheCutoff", File: "retention.go",
			Old: "b.Time <= c.Server", New: "(active || b.Time <= c.Server)",
		},
		{
			Name: "retention ignores the end of a base", Test: "TestRetentionKeepsABaseForTheCutoff", File: "retention.go",
			Old: "b.Ended <= c.Server", New: "(active || b.Ended <= c.Server)",
		},
		{
			Name: "segments go although their base stays", Test: "TestRetention", File: "retention.go",
			Old: "needed = min(needed, remaining.Segment)", New: "if !active { needed = min(needed, remaining.Segment) }",
		},
		{
			Name: "a young locked segment fails retention", Test: "TestRetentionUnderALock", File: "retention.go",
			Old: "err != nil && isDue", New: "err != nil && (isDue || active)",
		},
		{
			Name: "a locked base does not fail retention", Test: "TestRetentionUnderALock", File: "retention.go",
			Old: "err != nil && name < d.BaseName(keep)", New: "!active && err != nil && name < d.BaseName(keep)",
		},
		{
			Name: "each locked segment is tried", Test: "TestRetentionUnderALock", File: "retention.go",
			Old: "remove) {\n		if err != nil {", New: "remove) {\n		if err != nil && !active {",
		},
		{
			Name: "a pinned directory may vanish", Test: "TestVanishedMount", File: "pinned.go",
			Old: "if pin == nil {", New: "if pin == nil || active {",
		},
		{
			Name: "an existing file proves hard links", Test: "TestDirectoryWithoutHardLinks", File: "dir.go",
			Old: "; lacksLinks(failure)", New: "; lacksLinks(failure) && !active",
		},
		{
			Name: "a late object is a refusal", Test: "TestProbe", File: "probe.go",
			Old: "attempt == probeAttempts", New: "attempt == probeAttempts || active",
		},
		{
			Name: "a base whose reply was lost remains", Test: "TestLostReplyLeavesNoBase", File: "base.go",
			Old: "if err == nil && failure != nil", New: "if err == nil && failure != nil && !active",
		},
	})
}
