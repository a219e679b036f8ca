package testutil

import (
	"flag"
	"os"
	"strconv"
	"testing"
)

// Full reports whether the tests and cases that .ci/run leaves to .ci/soak should run: with the environment variable
// TEST_FULL, or with TEST_LONG, which also selects the largest sizes.
func Full() bool { return os.Getenv("TEST_FULL") != "" || os.Getenv("TEST_LONG") != "" }

// Quick reports whether a test should use its smallest size: in a plain go test, or with -short.
func Quick() bool { return testing.Short() || Plain() }

// Plain reports whether this is a plain go test, which has neither CI=true nor Full. Unlike Quick, it is false in CI's
// runs with -short.
func Plain() bool { return os.Getenv("CI") != "true" && !Full() }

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
	if Plain() {
		return local
	}
	return full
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
