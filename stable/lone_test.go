package stable

import (
	"testing"
	"time"
)

func TestLoneWriter(t *testing.T) {
	const fsync, soon = time.Millisecond, loneGap / 4
	g := &gathering{mode: Always, idle: time.Unix(1, 0)}
	write := func(records, waiting int, gap time.Duration) (lone bool) {
		b := &batch{records: records, began: g.idle.Add(gap)}
		lone = g.hasLoneWriter(b)
		end := b.began.Add(fsync)
		g.done(records, waiting, fsync, end)
		g.idle = end
		return lone
	}
	for name, c := range map[string]struct {
		records, waiting int
		gap              time.Duration
		lone             bool // as far as the start of the batch shows
	}{
		"two records":               {2, 0, soon, false},
		"a pause":                   {1, 0, loneGap, false},
		"a record during the write": {1, 1, soon, true},
	} {
		for i := range loneBatches + 3 {
			if got, want := write(1, 0, soon), i >= loneBatches; got != want {
				t.Fatalf("before %s, batch %d: lone is %t", name, i, got)
			}
		}
		if got := write(c.records, c.waiting, c.gap); got != c.lone {
			t.Errorf("%s: lone is %t", name, got)
		}
		if g.lone != 0 {
			t.Fatalf("%s has not ended the series", name)
		}
	}
}
