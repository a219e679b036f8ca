package unixtime

import (
	"testing"

	"weensydb/internal/base/version"
)

func TestMaxOf(t *testing.T) {
	for reply, want := range map[string]int64{
		"": Max32, "1.6.45": Max32, "1.6.18-weensydb-0.1.0": Max32, "1.6.45-weensydb-0.6.9": Max32,
		"1.6.45-weensydb-": Max32, "mcrouter 41.0.0": Max32,
		"1.6.45-weensydb-0.7.0": Max, "1.6.45-weensydb-0.10.0": Max, "1.7.0-weensydb-1.0.0": Max,
		version.Protocol(): Max,
	} {
		if got := MaxOf(reply); got != want {
			t.Errorf("%q: got %d, want %d", reply, got, want)
		}
	}
}
