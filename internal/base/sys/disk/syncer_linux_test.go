package disk

import (
	"testing"
	"time"

	"weensydb/internal/testutil"
)

func TestSyncerLeavesARefusedFileToItsCaller(t *testing.T) {
	testutil.NeedDirectWrites(t)
	_, pipe := testutil.Pipe(t)
	s := NewSyncer(pipe)
	defer s.Close()
	for range 2 {
		if done, err := s.Sync(); done || err != nil {
			t.Errorf("done is %t, error %v", done, err)
		}
	}
}

func TestProcessLoad(t *testing.T) {
	var load processLoad
	now, used := time.Now(), processTime()
	if used <= 0 {
		t.Fatalf("the process has used %v", used)
	}
	for _, step := range []struct {
		name         string
		elapsed, cpu time.Duration
		light        bool
	}{
		{"before a measurement", 0, 0, false},
		{"mostly idle", time.Hour, time.Minute, true},
		{"in a short burst", loadPeriod / 2, loadPeriod / 2, true},
		{"busy for a period", loadPeriod / 2, loadPeriod / 2, false},
		{"idle again", loadPeriod, 0, true},
	} {
		now, used = now.Add(step.elapsed), used+step.cpu
		if light := load.isLight(now, func() time.Duration { return used }); light != step.light {
			t.Errorf("%s: light is %t", step.name, light)
		}
	}
}
