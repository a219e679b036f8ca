package textconn

import (
	"errors"
	"testing"
)

func TestCheckVersion(t *testing.T) {
	for version, old := range map[string]bool{
		"": false, "1.6.45": false, "1.6.18-weensydb-0.1.0": true, "VERSION 1.6.45-weensydb-0.6.9": true,
		"1.6.45-weensydb-0.7.0": false, "1.6.45-weensydb-0.10.0": false, "1.7.0-weensydb-1.0.0": false,
	} {
		if err := CheckVersion(version); errors.Is(err, errors.ErrUnsupported) != old {
			t.Errorf("%q: %v", version, err)
		}
	}
}
