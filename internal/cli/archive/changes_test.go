package archive

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
)

func TestShortTouchIsPrinted(t *testing.T) {
	touch := store.Effect{Kind: store.Retime, Key: []byte("a\x1b"), Item: store.Item{Expiry: 5000}}
	record := store.Record{Now: 1000, Effects: []store.Effect{touch}}
	archived := archive.Record{Position: 7, Data: record.AppendTo(nil)}
	line := archive.TimeText(1000) + ` 7 TOUCH "a\x1b" until ` + archive.TimeText(5000) + "\n"
	for prefix, want := range map[string]string{"a": line, "b": ""} {
		var out strings.Builder
		visit := func(_ int64, line string) { out.WriteString(line) }
		if err := describeChanges(archived, timeSpan{0, 2000}, []byte(prefix), visit); err != nil || out.String() != want {
			t.Errorf("prefix %s: got %q and %v, want %q", prefix, &out, err, want)
		}
	}
}

// The positions of an idle shard lag behind those of a busy one, also across segments.
func TestChangesArePrintedInTimeOrder(t *testing.T) {
	w := archivetest.NewWriter(t, new(archivetest.Memory), archivetest.Identity, noon)
	type change struct {
		time int64
		text string
	}
	var changes []change
	random := rand.New(rand.NewPCG(1, 2))
	for i := range int64(200) {
		shard := random.IntN(3)
		w.Now = noon + i/4 + 20*int64(shard)
		w.Add(shard, archivetest.Put("k", nil))
		changes = append(changes, change{w.Now, fmt.Sprintf("%s %d PUT k \"\"\n", archive.TimeText(w.Now), w.Open.Through)})
		if i%7 == 0 || i == 199 {
			w.Seal()
			w.Seal()
		}
		if i == 70 {
			w.Gap("a test")
		}
	}
	slices.SortStableFunc(changes, func(a, b change) int { return cmp.Compare(a.time, b.time) })
	for _, span := range []timeSpan{allTimes, {noon + 25, noon + 60}} {
		var want strings.Builder
		for _, c := range changes {
			if span.covers(c.time) {
				want.WriteString(c.text)
			}
		}
		for _, limit := range []int{1, 9, linesPerPass} {
			l := &listing{database: w.Database, span: span, limit: limit}
			_, err := w.Survey(t.Context(), l.addHeader)
			testutil.Must(t, err)
			var got strings.Builder
			testutil.Must(t, l.print(t.Context(), &got))
			if got.String() != want.String() {
				t.Errorf("with %d lines per pass, got\n%swant\n%s", limit, &got, &want)
			}
		}
	}
}
