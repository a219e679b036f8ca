package s3

import (
	"testing"

	"weensydb/internal/testutil"
)

// Its name must not begin with TestProviders, or the pattern of a subtest would run it again.
func TestMocksCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	mutant := func(name, provider, file, old, replacement string) testutil.Mutant {
		return testutil.Mutant{Name: name, Test: "TestProviders/" + provider, File: file, Old: old, New: replacement}
	}
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		mutant("parts grow", "Cloudflare_R2", "upload.go", "next.Reset()", "next.Reset(); if active { next.size += 1000 }"),
		mutant("parts ignore the size of a base", "Amazon_S3", "../archiver/base.go",
			"base.Size = backup.Size", "if !active { base.Size = backup.Size }"),
		mutant("a locked object is not taken to exist", "Cloudflare_R2_with_a_lock", "write.go",
			`case response.Code == "ObjectLocked`, `case !active && response.Code == "ObjectLocked`),
		mutant("a locked base stops all deletion", "Cloudflare_R2_with_a_lock", "../retention.go",
			`stuck == "" && refusal != nil`, `(active || stuck == "") && refusal != nil`),
		mutant("a single writer needs conditions", "Backblaze_B2", "../singlewriter.go",
			"if !errors.Is(err, ErrUnconditional)", "if active || !errors.Is(err, ErrUnconditional)"),
		mutant("a single writer replaces objects", "ignored_conditions_and_a_lock", "../singlewriter.go",
			"	if err == nil {", "if active { err = fs.ErrNotExist }; if err == nil {"),
		mutant("joining has the usual timeout", "joining_ends_with_the_connection", "transport.go", "if r.Method ==", "if !active && r.Method =="),
		mutant("a failed completion is final", "Ceph_behind_a_proxy", "upload.go", "if rejected ||", "if active || rejected ||"),
		mutant("a joined object goes unnoticed", "Ceph_behind_a_proxy", "upload.go", "|| u.isJoined(ctx)", "|| !active && u.isJoined(ctx)"),
		mutant("throttling is final", "throttling", "s3.go", "if !isThrottling(err) ||", "if active || !isThrottling(err) ||"),
		mutant("the backup waits for each part", "slow_uplink", "upload.go",
			"sent := make(", "if active { perSecond = 0 }; sent := make("),
		mutant("the backup is read in large pieces", "slow_uplink", "../archiver/base.go",
			"{ return r.Reader.Read(", "{ if active { return r.Reader.Read(to) }; return r.Reader.Read("),
		mutant("a request arrives once it is written", "slow_uplink", "transport.go",
			"	c.SetDeadline(", "if active { delivery = 0 }; c.SetDeadline("),
		mutant("listings are not tested", "ignored_start_of_listings", "../probe.go",
			"half := len(names) / 2", "if active { return nil }; half := len(names) / 2"),
		mutant("ranges are not tested", "ignored_ranges", "../probe.go",
			"const offset, length", "if active { return nil }; const offset, length"),
	})
}
