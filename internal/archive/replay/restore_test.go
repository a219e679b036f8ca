package replay

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// count continues a history with the given values of the key k, each written at so many seconds and in its own
// segment, which is complete half a second later.
func (h *history) count(first, last int64) {
	for n := first; n <= last; n++ {
		h.log(0, 1000*n, put("k", string(rune('0'+n))))
		h.seal(1000*n + 500)
	}
}

// twoBases has k=n at position n, at second n, and in segment n, from 1 to 6. Its bases are at 1 and 4.
func twoBases(h *history) (older, newer archive.Base) {
	h.log(0, 1000, put("k", "1"))
	older = h.base(1000, 1000, put("k", "1"))
	h.seal(1500)
	h.count(2, 3)
	h.log(0, 4000, put("k", "4"))
	block := appendItem(nil, 4, put("k", "4"))
	newer = h.upload(store.Image{Position: 4, Clock: 4000}, 4200, func(write func([]byte) error) error { return write(block) })
	h.seal(4500)
	h.count(5, 6)
	return older, newer
}

func TestNewestBaseIsUsed(t *testing.T) {
	h := newHistory(t)
	twoBases(h)
	for _, test := range []struct {
		target Target
		want   string
		base   uint64
	}{
		{AtPosition(1), "k=1", 1}, {AtPosition(3), "k=3", 1}, {AtPosition(4), "k=4", 4}, {Target{}, "k=6", 4},
		{AtTime(1000), "k=1", 1}, {AtTime(3999), "k=3", 1}, {AtTime(4000), "k=4", 4}, {AtTime(6500), "k=6", 4},
	} {
		if r := h.want(test.target, test.want); r.Base != test.base || len(r.Warnings) > 0 {
			t.Errorf("%v: %+v, want the base %d", test.target, r.Result, test.base)
		}
	}
}

func TestTargetOutsideOrInGap(t *testing.T) {
	h := newHistory(t)
	twoBases(h)
	h.log(0, 7000, put("k", "7"))
	h.seal(6900)
	for _, target := range []Target{AtTime(999), AtTime(6901), AtPosition(0), AtPosition(8)} {
		h.wantError(Options{Target: target}, ErrOutside)
	}
	h.wantError(Options{Run: 2}, ErrOutside)

	h.newRun(20)
	h.count(8, 8)
	h.wantError(Options{}, ErrGap)
	h.wantWith(Options{Run: 1}, "k=7")
	h.base(9000, 9000, put("k", "9"))
	h.log(0, 9200, put("j", "9"))
	h.seal(9500)
	for _, target := range []Target{AtTime(6901), AtTime(8200), AtPosition(8), AtPosition(20)} {
		refusal, _ := errors.AsType[*TargetError](h.wantError(Options{Target: target}, ErrGap))
		if choices := refusal.Choices(); len(choices) != 2 || !strings.Contains(choices[1], "positions 21 to 22") {
			t.Errorf("%v: %q", target, choices)
		}
	}
	h.want(AtTime(6900), "k=6")
	h.want(AtTime(9000), "k=9")
}

func TestLatestHasAllRecords(t *testing.T) {
	h := newHistory(t)
	twoBases(h)
	complete := h.open.Complete
	h.log(0, 7000, put("k", "7"))
	h.sealWith(complete)
	if r := h.want(Target{}, "k=7"); r.Position != 7 || r.Time != 7000 || len(r.Warnings) > 0 {
		t.Errorf("%+v", r.Result)
	}
}

func TestPositionInTwoRuns(t *testing.T) {
	h := newHistory(t)
	twoBases(h)
	run := h.newRun(3) // the directory was replaced by an older copy
	h.base(7000, 7000, put("k", "3"))
	h.count(8, 9)
	h.wantError(Options{Target: AtPosition(5)}, ErrAmbiguousPosition)
	h.wantWith(Options{Target: AtPosition(5), Run: 1}, "k=5")
	h.wantWith(Options{Target: AtPosition(5), Run: run}, "k=9")
	h.want(AtPosition(2), "k=2")
	h.want(AtPosition(6), "k=6")
	h.want(AtTime(5000), "k=5")
}

func TestInvertedTimesAreNotAmbiguous(t *testing.T) {
	h := newHistory(t)
	h.base(1000, 1000)
	h.log(0, 2003, put("a", "1"))
	h.seal(2003)
	h.log(0, 2000, put("b", "1"))
	h.seal(3000)
	h.want(AtTime(2001), "")
	h.want(AtTime(2003), "a=1 b=1")
}

func TestFutureRecordIsAmbiguous(t *testing.T) {
	for _, logsReset := range []bool{true, false} {
		h := newHistory(t)
		h.base(1000, 1000)
		h.count(1, 2)
		wrong := h.log(0, year, put("k", "future"))
		h.seal(year)
		if logsReset {
			h.log(0, 2900, timed(store.ClockReset, year))
		}
		h.count(3, 9)
		last := h.position - 2
		h.wantAmbiguous(7000, Candidate{1, wrong - 1}, Candidate{1, last})
		if logsReset {
			h.wantAmbiguous(3000, Candidate{1, wrong - 1}, Candidate{1, last - 4})
			h.want(AtPosition(last), "k=7")
		}
		h.want(AtTime(1200), "k=1")

		h.base(10_000, 10_000, put("k", "9")) // no clock had shown the later times
		h.seal(11_000)
		h.want(AtTime(10_500), "k=9")
	}
}

func TestFutureMarkIsNotComplete(t *testing.T) {
	h := newHistory(t)
	h.base(1000, 1000)
	h.count(1, 2)
	h.seal(year)
	h.wantError(Options{Target: AtTime(4000)}, ErrGap)
	h.log(0, 2900, timed(store.ClockReset, year))
	h.count(3, 5)
	h.want(AtTime(4000), "k=4")
}

func TestFutureBaseIsNotUsedForTimes(t *testing.T) {
	h := newHistory(t)
	h.base(1000, 1000)
	h.log(0, 2000, putUntil("k", "1", 2*present))
	h.seal(2500)
	h.base(2600, year) // its clock has jumped, and expired the item
	h.seal(2700)
	h.base(year, year)
	h.seal(year)
	h.log(0, 3000, timed(store.ClockReset, year))
	h.log(0, 4000, putUntil("j", "1", 2*present))
	h.seal(5000)
	h.want(AtTime(2650), "k=1")
	h.want(AtTime(4000), "j=1")
	if r := h.want(AtPosition(h.position), "j=1"); r.Time != 4000 {
		t.Errorf("the time is %d", r.Time)
	}
}

func TestTimeOccursTwice(t *testing.T) {
	h := newHistory(t)
	twoBases(h)
	h.log(0, 2500, timed(store.ClockReset, 6600))
	h.seal(2600)
	h.base(2700, 2700, put("k", "6"))
	h.count(3, 7)
	h.wantAmbiguous(5200, Candidate{1, 5}, Candidate{1, 10})
	h.want(AtTime(2200), "k=2")
	h.want(AtTime(7000), "k=7")

	h = newHistory(t)
	twoBases(h)
	run := h.newRun(20)
	h.base(1000, 1000)
	h.count(2, 2)
	h.wantAmbiguous(5200, Candidate{1, 5}, Candidate{run, 21})
	h.count(3, 6)
	h.wantAmbiguous(2200, Candidate{1, 2}, Candidate{run, 21})
	h.wantWith(Options{Target: AtTime(1200), Run: run}, "")
}

func TestSeveralDatabases(t *testing.T) {
	first := newHistory(t)
	twoBases(first)
	second := newDatabase(t, first.Store, 2)
	second.newRun(1 << 40)
	second.base(6000, 6000)
	second.count(7, 8)
	for target, want := range map[Target]error{
		AtTime(6200): ErrAmbiguousDatabase, AtTime(9000): ErrOutside, AtPosition(3): ErrAmbiguousDatabase, {}: ErrAmbiguousDatabase,
	} {
		_, err := restoreFrom(t, Options{Target: target}, first.Database, second.Database)
		if refusal, _ := errors.AsType[*TargetError](err); !errors.Is(err, want) || len(refusal.Ranges) != 2 {
			t.Errorf("%v: got %v, want %v with both databases", target, err, want)
		}
	}
	for time, want := range map[int64]*history{3000: first, 7000: second} {
		r, err := restoreFrom(t, Options{Target: AtTime(time)}, first.Database, second.Database)
		if err != nil || r.Database != want.Identity {
			t.Fatalf("time %d: %v, %v", time, r, err)
		}
	}
}

func TestSecondRestoreRaisesNumbers(t *testing.T) {
	original := newHistory(t)
	twoBases(original)
	position, id := original.want(AtPosition(2), "k=2").info.RestoredNumbers()
	second := newDatabase(t, original.Store, 2)
	second.newRun(position)
	second.count(7, 8)
	info := original.want(AtPosition(2), "k=2").info
	if info.Position != 2 || info.Positions < second.position || info.IDs+1<<31 < id {
		t.Errorf("%+v does not claim position %d and ID %d", info, second.position, id)
	}
}

func TestExpiry(t *testing.T) {
	h := newHistory(t)
	h.base(1000, 1000)
	h.log(0, 1500, putUntil("gone", "1", 2000), putUntil("short", "1", 3100), putUntil("long", "1", 2*present), put("k", "1"))
	h.log(0, 3000, put("k", "2"))
	h.seal(3000)
	h.upload(store.Image{Position: 2, Clock: 3000}, 3200, func(write func([]byte) error) error { // it lacks "short"
		return write(slices.Concat(appendItem(nil, 1, putUntil("long", "1", 2*present)), appendItem(nil, 2, put("k", "2"))))
	})
	h.seal(5000)
	if r := h.want(AtTime(2500), "k=1 long=1"); r.Expired != 1 || r.items["long"].Expiry != 2*present {
		t.Errorf("%+v %+v", r.Result, r.items)
	}
	for _, target := range []Target{AtTime(3000), AtPosition(2)} {
		r := h.wantWith(Options{Target: target, ExtendTTL: true}, "k=2 long=1 short=1")
		if r.items["short"].Expiry != present+100 || r.items["k"].Expiry != store.Never {
			t.Errorf("%v: %+v", target, r.items)
		}
	}
	h.wantWith(Options{ExtendTTL: true}, "k=2 long=1")

	h = newHistory(t)
	h.base(1000, 2000)
	h.seal(3000)
	h.wantError(Options{Target: AtTime(1500), ExtendTTL: true}, ErrOutside)
	h.want(AtTime(1500), "")
}

func TestExtendedTTLDoesNotOverflow(t *testing.T) {
	const latest = 1<<48 - 1
	h := newHistory(t)
	h.base(1000, 1000)
	h.log(0, 1500, putUntil("k", "1", latest))
	h.seal(3000)
	if r := h.wantWith(Options{ExtendTTL: true}, "k=1"); r.items["k"].Expiry != latest {
		t.Errorf("the item is %+v", r.items["k"])
	}
}

// damages change the object of a name.
var damages = map[string]func(h *history, name string){
	"missing":   func(h *history, name string) { delete(h.objects(), name) },
	"empty":     func(h *history, name string) { h.objects()[name] = nil },
	"truncated": func(h *history, name string) { h.objects()[name] = h.objects()[name][:len(h.objects()[name])-1] },
	"longer":    func(h *history, name string) { h.objects()[name] = append(h.objects()[name], 0) },
	"start":     func(h *history, name string) { h.objects()[name][20]++ },
	"end":       func(h *history, name string) { h.objects()[name][len(h.objects()[name])-2]++ },
	"text":      func(h *history, name string) { h.objects()[name] = []byte("this is something else") },
	"foreign": func(h *history, name string) {
		other := newDatabase(h.t, newMemory(), 2)
		other.recipients = h.recipients
		twoBases(other)
		h.objects()[name] = other.objects()[strings.Replace(name, h.Identity, other.Identity, 1)]
	},
}

func encrypted(t *testing.T) *history {
	key, err := age.GenerateHybridIdentity()
	testutil.Must(t, err)
	h := newHistory(t)
	h.Keys = []age.Identity{key}
	h.recipients, err = archive.ParseRecipients([]string{key.Recipient().String()})
	testutil.Must(t, err)
	return h
}

// eachDamage calls test with the history of twoBases, plain and encrypted.
func eachDamage(t *testing.T, test func(t *testing.T, h *history, older, newer string, damage func(name string))) {
	for _, kind := range slices.Sorted(maps.Keys(damages)) {
		t.Run(kind, func(t *testing.T) {
			for _, h := range []*history{newHistory(t), encrypted(t)} {
				older, newer := twoBases(h)
				test(t, h, h.BaseName(older), h.BaseName(newer), func(name string) { damages[kind](h, name) })
			}
		})
	}
}

func wantDamage(t *testing.T, err error, name string) {
	t.Helper()
	if !archive.IsDamage(err) || !strings.Contains(err.Error(), name) {
		t.Errorf("got %v, want damage to %s", err, name)
	}
}

func TestDamagedSegment(t *testing.T) {
	eachDamage(t, func(t *testing.T, h *history, _, _ string, damage func(string)) {
		damage(h.segment(3))
		for _, target := range []Target{AtPosition(3), AtTime(3000)} {
			wantDamage(t, h.wantError(Options{Target: target}, nil), h.segment(3))
		}
		h.want(AtPosition(2), "k=2")
		h.want(AtTime(2200), "k=2")
		h.want(AtTime(5000), "k=5")

		if damage(h.segment(6)); h.objects()[h.segment(6)] != nil { // nothing shows that the last one is missing
			wantDamage(t, h.wantError(Options{}, nil), h.segment(6))
		}
	})
}

func TestLatestIsRefusedIfTheLogEndsBeforeABase(t *testing.T) {
	h := newHistory(t)
	twoBases(h)
	for n := range uint64(4) {
		testutil.Must(t, h.Store.Delete(t.Context(), h.segment(3+n)))
	}
	wantDamage(t, h.wantError(Options{}, nil), h.segment(3))
	h.want(AtPosition(2), "k=2")
}

// The last segment has a time after the start of the restore, as if it had been stored during the survey.
func TestLiveArchiveIsNotInTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHistory(t)
		twoBases(h)
		later := time.Now().Add(10 * time.Second)
		h.log(0, later.UnixMilli(), put("k", "7"))
		h.seal(later.UnixMilli())
		o := Options{Resources: Resources{Progress: func(string, int64, int64) { time.Sleep(time.Until(later)) }}}
		result, err := Restore(t.Context(), []*archive.Database{h.Database}, io.Discard, o)
		if err != nil || len(result.Warnings) > 0 {
			t.Errorf("%+v, %v", result, err)
		}
	})
}

func TestDamagedBase(t *testing.T) {
	eachDamage(t, func(t *testing.T, h *history, older, newer string, damage func(string)) {
		damage(newer)
		if r := h.want(Target{}, "k=6"); r.Base != 1 || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], newer) {
			t.Errorf("%+v", r.Result)
		}
		damage(older)
		wantDamage(t, h.wantError(Options{}, nil), newer)
	})
}

// A copy of an archive may have been continued by a copy of the database.
func TestSegmentOfAFork(t *testing.T) {
	h := newHistory(t)
	h.base(1000, 1000)
	for range archive.IndexSize - 2 {
		h.seal(1000)
	}
	fork := newHistory(t)
	fork.open = h.open
	h.count(2, 2)
	fork.count(3, 3)
	testutil.Must(t, h.WriteIndexes(t.Context(), archive.IndexSize-1))
	h.want(AtPosition(1), "k=2")
	maps.Copy(h.objects(), fork.objects())
	wantDamage(t, h.wantError(Options{Target: AtPosition(1)}, nil), h.segment(archive.IndexSize-1))
}

func TestWrongKey(t *testing.T) {
	h := encrypted(t)
	twoBases(h)
	for _, h.Keys = range [][]age.Identity{nil, encrypted(t).Keys} {
		refusal, ok := errors.AsType[*archive.KeyError](h.wantError(Options{}, nil))
		if !ok || refusal.Wrong != (h.Keys != nil) {
			t.Errorf("with %d keys: %v", len(h.Keys), refusal)
		}
	}
}

func TestCanceledRestore(t *testing.T) {
	h := newHistory(t)
	twoBases(h)
	for _, step := range []string{"reading the base", "writing the backup"} {
		ctx, cancel := context.WithCancel(t.Context())
		o := Options{Now: time.UnixMilli(present), Resources: Resources{Memory: 1, TempDir: t.TempDir()}}
		o.Progress = func(current string, _, _ int64) {
			if current == step {
				cancel()
			}
		}
		if _, err := Restore(ctx, []*archive.Database{h.Database}, io.Discard, o); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", step, err)
		}
		wantEmpty(t, o.TempDir)
	}
}
