package version

import "testing"

func TestProtocolEndsWithThreeNumbers(t *testing.T) {
	defer func(original string) { stamp = original }(stamp)
	for _, stamp = range []string{"1.2.3", "1.2.3-rc.1", "1.2.3+git20260101000000.abc1234.dirty", "1.2.3-rc.1+4"} {
		if got := Protocol(); got != "1.6.45-weensydb-1.2.3" {
			t.Errorf("%s: got %s", stamp, got)
		}
	}
}
