package replay

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// wantWarning wants one that contains a text, or none if that is empty.
func (r *restored) wantWarning(t *testing.T, text string) {
	t.Helper()
	if text == "" && len(r.Warnings) == 0 {
		return
	}
	if text == "" || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], text) {
		t.Errorf("at %d, the warnings are %q, want %q", r.Time, r.Warnings, text)
	}
}

func TestStalledArchiveWarns(t *testing.T) {
	h := newHistory(t)
	twoBases(h)
	h.open.Stalled = "shard unavailable"
	h.sealWith(h.open.Complete)
	h.want(Target{}, "k=6").wantWarning(t, "(shard unavailable); the backup lacks")
	h.wantWith(Options{Shard: new(0)}, "k=6").wantWarning(t, "unless shard 0 has been down")
	h.want(AtTime(6000), "k=6").wantWarning(t, "")
	if err := h.wantError(Options{Target: AtTime(7000)}, ErrOutside); !strings.Contains(err.Error(), "shard unavailable") {
		t.Error(err)
	}
	h.open.Stalled = ""
	h.count(7, 7)
	h.want(Target{}, "k=7").wantWarning(t, "")
}

// An archiver that catches up can store the newest record of a quiet shard before the older ones of a busy shard.
func TestUnevenEndOfShardsWarns(t *testing.T) {
	c := newCluster(t)
	mark := c.open.Complete
	restore := func(content string, complete int64, warning string) {
		t.Helper()
		r := c.want(Target{}, content)
		r.wantWarning(t, warning)
		if r.Complete != complete {
			t.Errorf("%s is complete until %d, want %d", content, r.Complete, complete)
		}
	}
	c.log(1, 2000, put("b", "1"))
	c.sealWith(mark)
	restore("a=0 b=1 c=0", 1000, "")
	c.log(0, 9000, put("a", "2"))
	c.sealWith(mark)
	restore("a=2 b=1 c=0", 1000, "--time "+archive.TimeText(1000))
	c.wantWith(Options{Shard: new(1)}, "b=1").wantWarning(t, "")
	c.want(AtTime(1000), "a=0 b=0 c=0").wantWarning(t, "")
	c.log(1, 8000, put("b", "2"))
	c.seal(9500)
	restore("a=2 b=2 c=0", 9500, "")
}

func TestChoiceOfDatabaseWarns(t *testing.T) {
	for name, test := range map[string]struct {
		began    int64
		position uint64
		warning  string
	}{
		"restored after the first":   {7000, 1 << 40, ""},
		"archived beside the first":  {5000, 1 << 40, "--database"},
		"unrelated, after the first": {7000, 50, "--database"},
	} {
		t.Run(name, func(t *testing.T) {
			first := newHistory(t)
			twoBases(first)
			second := newDatabase(t, first.Store, 2)
			second.newRun(test.position)
			second.open.Began = test.began
			second.base(test.began, test.began)
			second.count(8, 9)
			for _, target := range []int64{3000, 8200} {
				r, err := restoreFrom(t, Options{Target: AtTime(target)}, first.Database, second.Database)
				testutil.Must(t, err)
				r.wantWarning(t, test.warning)
			}
			second.want(AtTime(8200), "k=8").wantWarning(t, "")
		})
	}
}

func TestTimeInsideAJumpWarns(t *testing.T) {
	const start, minute, hour = 10 * 3600_000, 60_000, 3600_000
	const warning = "may have been wrong"
	now := time.UnixMilli(2 * start)
	// The clock is off by jump from the third to the sixth minute. Each minute writes its number.
	for _, jump := range []int64{year, hour, -hour} {
		h := newHistory(t)
		h.base(start, start)
		for n := range int64(9) {
			right := start + n*minute
			reading := right
			if n >= 3 && n < 6 {
				reading += jump
			}
			if n == 3 && jump < 0 {
				h.log(0, reading, timed(store.ClockReset, right))
			}
			if n == 6 && jump > 0 {
				h.log(0, right, timed(store.ClockReset, right+jump))
			}
			h.log(0, reading, put("k", string(rune('0'+n))))
			h.seal(reading + 500)
		}
		restore := func(target int64, content string) *restored {
			return h.wantWith(Options{Target: AtTime(target), Now: now}, content)
		}
		if jump > 0 {
			restore(start+minute+100, "k=1").wantWarning(t, "")
			restore(start+4*minute+100, "k=2").wantWarning(t, warning)
		} else {
			restore(start+4*minute+100, "k=5").wantWarning(t, warning)
			restore(start+7*minute+100, "k=7").wantWarning(t, "")
		}
	}
}

// A refusingStore cannot open the objects whose names contain a text.
type refusingStore struct {
	archive.Store
	refused string
}

var errRefused = errors.New("access denied")

func (s *refusingStore) Open(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if strings.Contains(name, s.refused) {
		return nil, errRefused
	}
	return s.Store.Open(ctx, name, offset, length)
}

func TestUnreadableBase(t *testing.T) {
	h := newHistory(t)
	_, newer := twoBases(h)
	objects := &refusingStore{h.Store, h.BaseName(newer)}
	h.Store = objects
	h.want(Target{}, "k=6").wantWarning(t, errRefused.Error())
	objects.refused = "/base/"
	h.wantError(Options{}, errRefused)
}
