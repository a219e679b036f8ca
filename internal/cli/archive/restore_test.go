package archive

import (
	"strings"
	"testing"

	"weensydb/internal/testutil/archivetest"
)

func TestMemoryFollowsTheContainer(t *testing.T) {
	for usable, want := range map[int64]int64{32 << 20: minMemory, 512 << 20: 128 << 20, 64 << 30: 1 << 30} {
		if got := defaultMemory(usable / 2); got != want {
			t.Errorf("with %d bytes, the default is %d, want %d", usable, got, want)
		}
	}
	explicit := Reading{Memory: new("1T")}
	if got, err := explicit.resources(); err != nil || got.Memory != 1<<40 {
		t.Errorf("--memory 1T gives %d and %v", got.Memory, err)
	}
}

func TestLogShowsAStall(t *testing.T) {
	w := archivetest.NewWriter(t, new(archivetest.Memory), archivetest.Identity, noon)
	w.Base(nil)
	for _, reason := range []string{"shard unavailable", ""} {
		w.Open.Stalled = reason
		w.Seal()
		got := summary(t, w.Database, allTimes)
		if strings.Contains(got, "stalled: the server cannot deliver its log: "+reason) != (reason != "") {
			t.Errorf("with the reason %q, the log is\n%s", reason, got)
		}
	}
}
