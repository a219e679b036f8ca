package testutil

import (
	"flag"
	"os"
	"strconv"
	"testing"
)

// Full reports whether the tests and sizes of .ci/soak should run: with the environment variable TEST_FULL, or with
// TEST_LONG, which also selects the largest sizes. A run without them is called a plain run.
func Full() bool { return os.Getenv("TEST_FULL") != "" || os.Getenv("TEST_LONG") != "" }

// Quick reports whether a test should use its smallest size: in a plain run, or with -short.
func Quick() bool { return testing.Short() || !Full() }

// ParallelInPlainRun lets a plain run execute n tests of this package at a time, unless -parallel
// is given. It is for a TestMain whose tests mostly wait at their reduced size: go test runs only
// one package or compiler per processor, so a processor is idle while they do.
func ParallelInPlainRun(n int) {
	if !Full() {
		flag.Set("test.parallel", strconv.Itoa(n))
	}
}

// Pick returns full if Full, and otherwise plain. It ignores -short, so it can give the default of a flag.
func Pick[T any](plain, full T) T {
	if Full() {
		return full
	}
	return plain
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
