package load

import "testing"

func TestSample(t *testing.T) {
	if got := (Sample{3, 1, 2}).Show(1); got != "2.0 (1.0 to 3.0)" {
		t.Error(got)
	}
	if got := (Sample{4, 1}).Median(); got != 2.5 {
		t.Error(got)
	}
	if got := (Sample{4, 9, 1}).Ratios(Sample{2, 3}).Show(0); got != "2 (2 to 3)" {
		t.Error(got)
	}
	if got := (Sample{7}).Show(0); got != "7" {
		t.Error(got)
	}
	for want, f := range map[string]float64{"0": 0, "999": 999, "1,000": 1000, "12,345,678": 12345678} {
		if got := Number(f, 0); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
