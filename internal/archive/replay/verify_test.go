package replay

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"filippo.io/age"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func (h *history) verify() (*Verification, error) {
	return Verify(h.t.Context(), h.Database, Resources{})
}

func TestVerifyCompares(t *testing.T) {
	item := func(change func(*store.Item)) []byte {
		e := store.Effect{Kind: store.Put, Key: []byte("k"), Item: store.Item{ID: 1, CAS: 1}}
		change(&e.Item)
		return encode(e)
	}
	k, message, lasting := put("k", ""), send("m"), putUntil("lasting", "", 3001)
	for name, test := range map[string]struct {
		base [][]byte
		want error
	}{
		"equal":              {[][]byte{k, message, lasting, putUntil("swept", "", 3000)}, nil},
		"swept":              {[][]byte{k, message, lasting}, nil},
		"moved":              {[][]byte{item(func(*store.Item) {}), message, lasting}, nil},
		"lacks an item":      {[][]byte{k, message}, ErrDifference},
		"has another item":   {[][]byte{k, message, lasting, put("j", "")}, ErrDifference},
		"has another body":   {[][]byte{k, send("n"), lasting}, ErrDifference},
		"has another value":  {[][]byte{put("k", "1"), message, lasting}, ErrDifference},
		"has other flags":    {[][]byte{item(func(i *store.Item) { i.Flags = 1 }), message, lasting}, ErrDifference},
		"has another ID":     {[][]byte{item(func(i *store.Item) { i.ID = 2 }), message, lasting}, ErrDifference},
		"has another token":  {[][]byte{item(func(i *store.Item) { i.CAS = 2 }), message, lasting}, ErrDifference},
		"has another expiry": {[][]byte{item(func(i *store.Item) { i.Expiry = year }), message, lasting}, ErrDifference},
	} {
		h := newHistory(t)
		h.base(1000, 1000)
		for _, effect := range [][]byte{k, message, lasting, putUntil("swept", "", 3000)} {
			h.log(0, 1500, effect)
		}
		h.seal(1500)
		h.base(2000, 3000, test.base...)
		h.seal(3000)
		if v, err := h.verify(); !errors.Is(err, test.want) || err == nil && v.Items != 3 {
			t.Errorf("%s: got %+v and %v, want %v", name, v, err, test.want)
		}
	}
}

func TestVerifySaysWhatItCannotCompare(t *testing.T) {
	h := newHistory(t)
	want := func(uncompared ...Uncompared) {
		t.Helper()
		if v, err := h.verify(); err != nil || !slices.Equal(v.Uncompared, uncompared) {
			t.Fatalf("got %+v and %v, want %v", v, err, uncompared)
		}
	}
	h.seal(500)
	if _, err := h.verify(); err != ErrNoBase {
		t.Fatalf("without a base: %v", err)
	}
	h.base(1000, 1000)
	h.count(1, 1)
	want(Uncompared{Run: 1, After: 0, Through: 1, Bases: 1})
	h.base(2000, 2000, put("k", "1"))
	h.seal(2000)
	want()
	h.count(3, 3)
	run := h.newRun(20)
	h.count(4, 4)
	want(Uncompared{Run: 1, After: 1, Through: 2, Bases: 2}, Uncompared{Run: run, After: 20, Through: 21})
}

func TestVerifyIgnoresAJumpDuringABase(t *testing.T) {
	h := newHistory(t)
	h.base(1000, 1000)
	h.log(0, 1500, putUntil("k", "", 2*present))
	h.seal(1500)
	h.base(2000, 3000)
	h.log(0, 2500, timed(store.ClockReset, year))
	h.seal(3000)
	_, err := h.verify()
	testutil.Must(t, err)
}

func TestVerifyReadsEverything(t *testing.T) {
	eachDamage(t, func(t *testing.T, h *history, _, newer string, damage func(string)) {
		h.seal(7000)
		want := &Verification{Segments: 7, Bases: 2, Compared: 1, Items: 1, Uncompared: []Uncompared{{1, 4, 6, 2}}}
		if v, err := h.verify(); err != nil || !reflect.DeepEqual(v, want) {
			t.Fatal(v, err)
		}
		keys := h.Keys
		for _, name := range []string{newer, h.segment(2), h.segment(4), h.segment(6)} {
			intact := slices.Clone(h.objects()[name])
			damage(name)
			for _, h.Keys = range [][]age.Identity{nil, keys} {
				_, err := h.verify()
				wantDamage(t, err, name)
			}
			h.objects()[name] = intact
		}
	})
}

func TestVerifyReadsSegmentsWithoutABase(t *testing.T) {
	h := newHistory(t)
	twoBases(h)
	h.newRun(20)
	h.count(7, 8)
	if v, err := h.verify(); err != nil || v.Gaps != 1 {
		t.Fatal(v, err)
	}
	damages["end"](h, h.segment(8))
	_, err := h.verify()
	wantDamage(t, err, h.segment(8))
}

func TestVerifyWithoutKey(t *testing.T) {
	h := encrypted(t)
	twoBases(h)
	h.Keys = nil
	if v, err := h.verify(); err != nil || !v.LacksKey || v.Compared != 0 {
		t.Error(v, err)
	}
}

func TestVerifyDuringRetention(t *testing.T) {
	h := newHistory(t)
	older, _ := twoBases(h)
	h.upload(store.Image{Position: 6, Clock: 7000}, 7000, func(write func([]byte) error) error {
		return write(appendItem(nil, 6, put("k", "6")))
	})
	h.seal(7000)
	h.Store.(*memory).onOpen = func(name string) {
		if name == h.BaseName(older) {
			delete(h.objects(), name)
		}
	}
	if v, err := h.verify(); err != nil || v.Compared != 1 {
		t.Error(v, err)
	}
}

// Retention deletes the segments of a base for a while after the base itself.
func TestVerifySkipsSegmentsBeforeTheOldestBase(t *testing.T) {
	h := encrypted(t)
	older, newer := twoBases(h)
	h.Keys = nil
	delete(h.objects(), h.BaseName(older))
	damages["end"](h, h.segment(newer.Segment-1))
	_, err := h.verify()
	testutil.Must(t, err)
}
