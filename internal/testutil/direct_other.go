//go:build !linux

package testutil

import "testing"

// NeedDirectWrites skips the test.
func NeedDirectWrites(t testing.TB) { t.Skip("direct writes need Linux") }
