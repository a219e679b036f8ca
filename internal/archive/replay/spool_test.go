package replay

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

func wantEmpty(t *testing.T, dir string) {
	t.Helper()
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("the temporary directory has %v, %v", entries, err)
	}
}

func TestSpoolEqualsMap(t *testing.T) {
	for memory, spills := range map[int64]bool{DefaultMemory: false, 1 << 20: true, 256 << 10: true, 16 << 10: true} {
		random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
		dir := t.TempDir()
		s := newSpool(memory, dir)
		want := map[string]string{}
		for i := range 10_000 {
			key, value := fmt.Sprint(random.IntN(4000)), ""
			delete(want, key)
			if i%4 != 0 {
				value = fmt.Sprint(i) + strings.Repeat(" ", random.IntN(400))
				want[key] = value
			}
			testutil.Must(t, s.set([]byte(key), []byte(value)))
		}
		buffered := 0
		for _, p := range s.partitions {
			buffered += cap(p.buffer)
		}
		if int64(buffered) > memory/2 || spills != (s.file != nil) {
			t.Errorf("with %d bytes, %d are in memory, and %d in the file", memory, buffered, s.size)
		}
		var got []string
		testutil.Must(t, s.each(t.Context(), func(int) {}, func(value []byte) error {
			got = append(got, string(value))
			return nil
		}))
		if slices.Sort(got); !slices.Equal(got, slices.Sorted(maps.Values(want))) {
			t.Errorf("with %d bytes, the %d values are not the %d last ones", memory, len(got), len(want))
		}
		s.close()
		wantEmpty(t, dir)
	}
}

func TestLargePartitionIsDivided(t *testing.T) {
	s := newSpool(4<<10, t.TempDir())
	defer s.close()
	for i := range 20 * minPartitions {
		testutil.Must(t, s.set(fmt.Append(nil, i), []byte("value")))
	}
	largest := slices.MaxFunc(s.partitions[:], func(a, b partition) int { return len(a.extents) - len(b.extents) })
	if err := s.changes(&largest, s.newMerger().add); err != errTooLarge {
		t.Errorf("%d keys were read into 1 KiB: %v", len(largest.extents), err)
	}
}

func TestTemporaryFileFails(t *testing.T) {
	h := newHistory(t)
	twoBases(h)
	h.wantError(Options{Resources: Resources{Memory: 1, TempDir: filepath.Join(t.TempDir(), "absent")}}, fs.ErrNotExist)
}
