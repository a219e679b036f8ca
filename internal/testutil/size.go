package testutil

import (
	"os"
	"testing"
)

// Size returns how often a random test repeats itself: short with -short, long if the
// environment variable TEST_LONG is set, as it is in .ci/soak, and otherwise normal.
func Size(short, normal, long int) int {
	switch {
	case testing.Short():
		return short
	case os.Getenv("TEST_LONG") != "":
		return long
	}
	return normal
}
