package archive

import (
	"strings"
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/backend/logpage"
)

func TestSetupOfTheNewestBase(t *testing.T) {
	sharded := logpage.Cursor{Marks: []logpage.Mark{{Group: 7}, {Shard: 1, Group: 8}}}.Proof()
	older, newer := archive.Base{Segment: 1, Items: 1, Size: 2048}, archive.Base{Segment: 2, Items: 5, Size: 4096}
	named := archive.Origin{Setup: archive.Setup{Memory: 3 << 20, Settings: "--memory 64MiB \x1b[2J"}}
	for _, c := range []struct {
		headers []archive.Header
		want    string
	}{
		{[]archive.Header{{}}, ""},
		{[]archive.Header{{Base: older, Origin: named}, {Base: newer}}, "  last base: no shards, 5 items, 4KiB as a backup\n"},
		{
			[]archive.Header{{Base: older}, {Base: newer, Origin: named}, {Base: newer}, {Proof: sharded}},
			"  last base: 2 shards, 5 items, 3MiB in memory\n  settings of each node: --memory 64MiB \\x1b[2J\n",
		},
	} {
		var s setup
		for _, h := range c.headers {
			s.add(&h)
		}
		var got strings.Builder
		if s.print(&got); got.String() != c.want {
			t.Errorf("got %q, want %q", &got, c.want)
		}
	}
}
