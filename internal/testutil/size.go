package testutil

import (
	"flag"
	"os"
	"strconv"
	"testing"
)

// Random and exhaustive tests run at full size with CI=true, as in .ci/run, and with
// TEST_LONG, as in .ci/soak. A plain go test uses smaller sizes.
func fullSize() bool { return os.Getenv("CI") == "true" || os.Getenv("TEST_LONG") != "" }

// Quick reports whether a test should use its smallest size: in a plain go test, or with -short.
func Quick() bool { return testing.Short() || !fullSize() }

// Plain reports whether this is a plain go test. Unlike Quick, it is false in CI's runs with -short.
func Plain() bool { return !fullSize() }

// SkipInPlainRun leaves a slow test to CI. A faster test must cover the same feature.
func SkipInPlainRun(t testing.TB) {
	t.Helper()
	if Plain() {
		t.Skip("slow: runs with CI=true")
	}
}

// ParallelInPlainRun lets a plain go test run n tests of this package at a time, unless -parallel
// is given. It is for a TestMain whose tests mostly wait at their reduced size: go test runs only
// one package or compiler per processor, so a processor is idle while they do.
func ParallelInPlainRun(n int) {
	if Plain() {
		flag.Set("test.parallel", strconv.Itoa(n))
	}
}

// Pick returns local in a plain go test, and otherwise full. It ignores -short, so it can
// give the default of a flag.
func Pick[T any](local, full T) T {
	if fullSize() {
		return full
	}
	return local
}

// Size returns how often a random test repeats itself: quick if Quick, long if the
// environment variable TEST_LONG is set, and otherwise normal.
func Size(quick, normal, long int) int {
	switch {
	case Quick():
		return quick
	case os.Getenv("TEST_LONG") != "":
		return long
	}
	return normal
}
