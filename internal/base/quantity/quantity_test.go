package quantity

import "testing"

func TestSize(t *testing.T) {
	for text, want := range map[string]int64{"512Mi": 512 << 20, "512 MiB": 512 << 20, "1.5g": 3 << 29, "4KB": 4096, "7": 7} {
		if got, err := Size(text); got != want || err != nil {
			t.Errorf("%q: %d, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "i", "5i", "-1", "1,5G", "NaN", "9999999999P"} {
		if got, err := Size(text); err == nil {
			t.Errorf("%q: accepted as %d", text, got)
		}
	}
}

func TestDuration(t *testing.T) {
	for text, want := range map[string]string{"0": "0s", "1d": "24h0m0s", "-1.5d": "-36h0m0s", "1w1d30m": "192h30m0s", "5µs": "5µs"} {
		if got, err := Duration(text); got.String() != want || err != nil {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "-", "d", "30", "1d5", "1d-1h", "1.2.3d", "106752d", "106751d24h"} {
		if got, err := Duration(text); err == nil {
			t.Errorf("%q: accepted as %v", text, got)
		}
	}
}
