package replay

import (
	"errors"
	"io"
	"strings"
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func retime(key string, expiry int64) []byte {
	return encode(store.Effect{Kind: store.Retime, Key: []byte(key), Item: store.Item{Expiry: expiry}})
}

// The time of a base is that of the shard with the highest clock.
func TestTouchExtendsItemThatLooksExpiredInBase(t *testing.T) {
	h := newHistory(t)
	h.newRun(2)
	h.base(1500, 1500, putUntil("a", "1", 1400), putUntil("b", "2", 1400))
	h.log(0, 1300, retime("a", 2000))
	h.log(0, 1900, retime("a", 2*present))
	h.seal(3000)
	if got := h.want(Target{}, "a=1").items["a"]; got.CAS != 1 || got.Expiry != 2*present {
		t.Errorf("the item is %+v", got)
	}
}

// Version 0.5.0 could omit an item from a base if its slot moved meanwhile.
func TestOlderBaseHasTheTouchedItem(t *testing.T) {
	for _, memory := range []int64{1, DefaultMemory} {
		h := newHistory(t)
		h.base(1000, 1000)
		h.log(0, 1100, putUntil("a", "1", 2500))
		h.seal(1500)
		lacking := h.base(2000, 3000)
		h.log(0, 2200, retime("a", 2*present))
		h.seal(3000)
		r := h.wantWith(Options{Resources: Resources{Memory: memory, TempDir: t.TempDir()}}, "a=1")
		r.wantWarning(t, h.BaseName(lacking))
	}
}

func TestTouchWithoutItemFailsTheRestore(t *testing.T) {
	h := newHistory(t)
	h.base(1000, 1000)
	h.log(0, 1100, put("a", "1"))
	h.log(0, 1200, retime("b", 2*present))
	h.seal(3000)
	h.wantWith(Options{Prefix: "a"}, "a=1")
	_, err := Restore(t.Context(), []*archive.Database{h.Database}, io.Discard, Options{})
	if !errors.Is(err, ErrInconsistent) {
		t.Errorf("got %v", err)
	}
	if _, err := h.verify(); !errors.Is(err, ErrInconsistent) {
		t.Errorf("Verify returns %v", err)
	}
}

func TestListingGivesTouchesTheirValues(t *testing.T) {
	h := newHistory(t)
	h.base(1000, 1000, putUntil("old", "1", 2500))
	h.log(0, 1100, putUntil("a", "2", 2500))
	h.log(0, 1200, retime("a", 2600))
	h.log(0, 1300, putUntil("a", "3", 2500))
	h.seal(1500)
	h.log(0, 2100, retime("a", 2700))
	h.log(0, 2200, retime("old", 2800))
	h.log(0, 2300, retime("unknown", 2900))
	h.seal(3000)
	h.wantListing(0, noEnd, "a=2 a=2 a=3 a=3 old=1 retime:unknown", "")
	h.wantListing(2000, 2200, "a=3 old=1", "")

	var last store.Item
	l := Listing{Until: 2100, Problem: func(err error) { t.Error(err) }}
	l.Visit = func(c *Change) error {
		last = c.Item
		return nil
	}
	if _, _, err := l.Run(t.Context(), []*archive.Database{h.Database}); err != nil || last.Expiry != 2700 {
		t.Errorf("the last item is %+v (%v)", last, err)
	}
}

func TestTouchedItemsReuseTheirSpace(t *testing.T) {
	items := touchedItems{places: map[string]allotment{"a": {}, "b": {}}}
	defer items.close()
	const largest = 1000
	for i := range largest {
		values := map[string]string{"a": strings.Repeat("a", i), "b": strings.Repeat("b", largest-i)}
		for key, value := range values {
			var r record
			testutil.Must(t, r.parse(archive.Record{Position: 1, Data: recordAt(1, put(key, value))}))
			testutil.Must(t, items.note(&r, &r.Effects[0]))
		}
		for key, value := range values {
			c := Change{Position: 2, Effect: store.Effect{Kind: store.Retime, Key: []byte(key)}}
			testutil.Must(t, items.expand(&c))
			if got := string(c.AppendValue(nil)); got != value {
				t.Fatalf("%s is %q, want %q", key, got, value)
			}
		}
	}
	info, err := items.file.Stat()
	testutil.Must(t, err)
	if info.Size() > 6*largest {
		t.Errorf("the file has %d bytes", info.Size())
	}
}
