package archive

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/backend/watch"
	"weensydb/internal/cli/session"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
)

func TestMain(m *testing.M) {
	time.Local = time.UTC
	os.Exit(m.Run())
}

var (
	noon      = time.Date(2020, 1, 2, 12, 0, 0, 0, time.UTC).UnixMilli()
	allTimes  = timeSpan{0, math.MaxInt64}
	flushAll  = store.Effect{Kind: store.FlushIt}
	deleteKey = store.Effect{Kind: store.Remove, Key: []byte("k")}
)

func summary(t testing.TB, d *archive.Database, span timeSpan) string {
	var out bytes.Buffer
	c := &LogCommand{Location: Location{URL: "my archive"}}
	testutil.Must(t, c.summarize(t.Context(), session.New(nil, io.Discard, io.Discard), &out, d, span, false))
	return strings.ReplaceAll(out.String(), `"my archive"`, "'my archive'") // Windows
}

// addSecond stores a segment that repeats an effect.
func addSecond(w *archivetest.Writer, n int, effect store.Effect) {
	for range n {
		w.Add(0, effect)
	}
	w.Seal()
}

func TestLogShowsWhatHappened(t *testing.T) {
	w := archivetest.NewWriter(t, new(archivetest.Memory), archivetest.Identity, noon)
	addSecond(w, 1, flushAll)
	w.Base(nil)
	addSecond(w, 7, archivetest.Put("k", nil))
	for _, deletes := range []int{3, 500, 400, 2, 0} {
		addSecond(w, deletes, deleteKey)
	}
	catalog := store.Annotation(watch.CatalogKey, []byte("x"))
	w.Add(0, flushAll, catalog)
	w.Add(1, flushAll, catalog)
	w.Seal()
	w.Now += 60_000
	w.Add(1, flushAll) // a delayed one
	w.Seal()
	w.Add(0, flushAll)
	w.Add(0, store.Effect{Kind: store.ClockReset, Item: store.Item{Expiry: w.Now + 5000}})
	w.Seal()
	w.Gap("a cause with \x1b[2J")
	addSecond(w, 1, archivetest.Put("k", nil))
	testutil.Must(t, w.SetVerified(t.Context(), time.UnixMilli(noon)))

	want := `Database 00000000000000aa: 12 segments, verified 2020-01-02T12:00:00.000Z
  restorable from 2020-01-02T12:00:01.000Z to 2020-01-02T12:01:11.000Z (run 1, positions 1 to 918, 1 base)
  run 12 began at 2020-01-02T12:01:11.000Z: a cause with \x1b[2J
  not restorable: run 12 has no base for the log until 2020-01-02T12:01:12.000Z
  last base: no shards, 0 items, 0B as a backup

2020-01-02T12:00:00.000Z  flush_all at position 1
  the moment before cannot be restored: its run has no earlier base

2020-01-02T12:00:03.000Z  burst of 905 deletes
  weensydb archive restore 'my archive' before.backup --position 8 --run 1

2020-01-02T12:00:08.000Z  flush_all at position 914
  weensydb archive restore 'my archive' before.backup --position 913 --run 1

2020-01-02T12:01:09.000Z  flush_all at position 916
  weensydb archive restore 'my archive' before.backup --time 2020-01-02T12:01:08.999Z --run 1

2020-01-02T12:01:10.000Z  the clock went back from 2020-01-02T12:01:15.000Z at position 918; times in between are ambiguous

MINUTE                       WRITES      DELETES
2020-01-02T12:00Z                 7          905
2020-01-02T12:01Z                 1            0
`
	if got := summary(t, w.Database, allTimes); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	got := summary(t, w.Database, timeSpan{noon + 7000, noon + 9000})
	if strings.Count(got, "\n2020") != 1 || !strings.Contains(got, "position 914") {
		t.Errorf("with --since and --until:\n%s", got)
	}
}

func TestSteadyDeletesAreNoBurst(t *testing.T) {
	w := archivetest.NewWriter(t, new(archivetest.Memory), archivetest.Identity, noon)
	w.Base(nil)
	for range 600 {
		addSecond(w, 150, deleteKey)
	}
	addSecond(w, 5000, deleteKey)
	got := summary(t, w.Database, timeSpan{noon + 60_000, math.MaxInt64})
	if strings.Count(got, "burst") != 1 || !strings.Contains(got, "burst of 5150 deletes") {
		t.Errorf("got\n%s", got)
	}
}

// After an outage, one segment has the writes of minutes.
func TestBurstBeginsAtItsFirstDelete(t *testing.T) {
	w := archivetest.NewWriter(t, new(archivetest.Memory), archivetest.Identity, noon)
	w.Base(nil)
	for range 5 {
		w.Add(0, archivetest.Put("k", nil))
	}
	addSecond(w, 200, deleteKey)
	if got := summary(t, w.Database, allTimes); !strings.Contains(got, "--position 5\n") {
		t.Errorf("got\n%s", got)
	}
}

// A busy shard is ahead in positions, so its earlier writes follow the first delete of an idle one.
func TestBurstOfShardsIsRestoredByTime(t *testing.T) {
	w := archivetest.NewWriter(t, new(archivetest.Memory), archivetest.Identity, noon)
	w.Base(nil)
	w.Now = noon + 1500
	w.Add(1, deleteKey)
	w.Now = noon + 1200
	w.Add(0, archivetest.Put("k", nil))
	w.Now = noon + 1400
	addSecond(w, 200, deleteKey)
	const want = `2020-01-02T12:00:01.400Z  burst of 201 deletes
  weensydb archive restore 'my archive' before.backup --time 2020-01-02T12:00:01.399Z
`
	if got := summary(t, w.Database, allTimes); !strings.Contains(got, want) {
		t.Errorf("got\n%s", got)
	}

	w.Add(1, flushAll)
	w.Now -= 1500 // the last mark precedes the flush
	w.Seal()
	if got := summary(t, w.Database, allTimes); !strings.Contains(got, "--position 202\n  the archive does not cover") {
		t.Errorf("got\n%s", got)
	}
}

func TestLogOfAClientThatKeepsFlushing(t *testing.T) {
	w := archivetest.NewWriter(t, new(archivetest.Memory), archivetest.Identity, noon)
	w.Base(nil)
	addSecond(w, 100, flushAll)
	got := summary(t, w.Database, allTimes)
	for _, want := range []string{"--position 0\n", "34 further events are omitted", "position 64, and 36 more soon after"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing from\n%s", want, got)
		}
	}
}

func TestChangesOfAPrefix(t *testing.T) {
	w := archivetest.NewWriter(t, new(archivetest.Memory), archivetest.Identity, noon)
	addSecond(w, 1, archivetest.Put("k-too-early", nil))
	w.Add(0, archivetest.Put("k\x1b", bytes.Repeat([]byte("v"), 61)), archivetest.Put("other", nil), deleteKey)
	w.Seal()
	w.Gap("test")
	w.Add(2, flushAll)
	w.Seal()
	var out bytes.Buffer
	testutil.Must(t, listChanges(t.Context(), &out, w.Database, timeSpan{noon + 1, math.MaxInt64}, "k"))
	want := `2020-01-02T12:00:01.000Z 2 PUT "k\x1b" "` + strings.Repeat("v", 60) + `"... (61 bytes)
2020-01-02T12:00:01.000Z 2 DELETE k
2020-01-02T12:00:02.000Z 13 FLUSH on shard 2
`
	if !strings.HasSuffix(out.String(), "Z\n"+want) {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}

func TestForget(t *testing.T) {
	dir := archive.Dir(t.TempDir())
	for identity, now := range map[string]int64{
		"00000000000000aa": noon, "00000000000000bb": time.Now().UnixMilli() - 60_000, "00000000000000cc": time.Now().UnixMilli(),
	} {
		archivetest.NewWriter(t, dir, identity, now).Base(nil)
	}
	for _, c := range []struct {
		id    string
		force bool
		want  string
	}{
		{"00000000000000cc", false, "is the most recent"},
		{"00000000000000bb", false, "may still be archived"},
		{"..", true, "has no database"},
		{"", true, "give the identity"},
		{"00000000000000aa", false, "Deleting database 00000000000000aa, with 1 base"},
		{"00000000000000cc", true, "deleted database"},
	} {
		var out bytes.Buffer
		err := (&ForgetCommand{Location: Location{URL: string(dir)}, ID: c.id, Force: c.force}).Run(session.New(nil, &out, &out))
		if got := fmt.Sprint(&out, err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
	if left, err := archive.Identities(t.Context(), dir); len(left) != 1 || left[0] != "00000000000000bb" {
		t.Errorf("the archive has %q, %v", left, err)
	}
}

// BenchmarkLogOfAWeek reads 600,999 segments of four shards, with 25 ms for each request.
func BenchmarkLogOfAWeek(b *testing.B) {
	m := new(archivetest.Memory)
	w := archivetest.NewWriter(b, m, archivetest.Identity, noon)
	for n := 1; n < 601_000; n++ {
		w.Open.Proof = archivetest.Noise(byte(n), 64)
		if n%21_600 == 1 {
			w.Base(nil)
			continue
		}
		for shard := range 4 {
			w.Add(shard, deleteKey)
		}
		w.Seal()
	}
	testutil.Must(b, w.WriteIndexes(b.Context(), 600_000))
	summary(b, w.Database, allTimes) // Memory sorts its listings
	m.Latency = 25 * time.Millisecond
	for b.Loop() {
		if got := summary(b, w.Database, allTimes); !strings.Contains(got, "600999 segments") {
			b.Fatal(got)
		}
	}
}
