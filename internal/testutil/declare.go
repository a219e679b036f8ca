package testutil

import (
	"testing"

	"weensydb/internal/base/lockcheck"
)

// Sequential declares that the race detector has nothing to find in a test, because it runs in one goroutine or does
// its work in other programs. Under the detector, which also checks unsafe pointers, it runs only if Full.
func Sequential(t testing.TB) {
	t.Helper()
	if raceDetector && !Full() {
		skipAsDeclared(t, "sequential: the race detector has nothing to find")
	}
}

// Heavy declares that a test has too much volume for an instrumented build in a plain run. Under the race detector
// or the lock order checks, it runs only if Full.
func Heavy(t testing.TB) {
	t.Helper()
	if (raceDetector || lockcheck.Enabled) && !Full() {
		skipAsDeclared(t, "heavy: runs in this build with TEST_FULL=1")
	}
}

// SoakOnly declares that a test takes too long for go test ./... and .ci/run. It runs only if Full. A faster test must
// cover the same feature.
func SoakOnly(t testing.TB) {
	t.Helper()
	if !Full() {
		skipAsDeclared(t, "slow: runs with TEST_FULL=1")
	}
}

// skipAsDeclared skips a test that another step runs. The attribute makes test/report accept the skip.
func skipAsDeclared(t testing.TB, reason string) {
	t.Helper()
	t.Attr("skip", "declared")
	t.Skip(reason)
}
