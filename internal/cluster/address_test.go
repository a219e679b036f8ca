package cluster

import "testing"

func TestWantedAddress(t *testing.T) {
	for _, c := range []struct {
		listen, advertise, stored string
		pinned                    bool
		want                      string
	}{
		{"10.0.0.2:1", "", "10.0.0.1:1", false, "10.0.0.2:1"},
		{"db2:1", "", "db1:1", false, "db2:1"},
		{"10.0.0.2:1", "", "db1:1", false, "db1:1"},
		{"10.0.0.2:1", "", "192.0.2.1:1", true, "192.0.2.1:1"}, // behind NAT
		{"0.0.0.0:1", "", "10.0.0.1:1", false, "10.0.0.1:1"},
		{"0.0.0.0:1", "10.0.0.2:1", "10.0.0.1:1", true, "10.0.0.2:1"},
	} {
		if got := (&Config{Listen: c.listen, Advertise: c.advertise}).wantedAddress(c.stored, c.pinned); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
