package archive

import (
	"strings"
	"testing"

	"weensydb/internal/archive"
	"weensydb/store"
)

func TestShortTouchIsPrinted(t *testing.T) {
	touch := store.Effect{Kind: store.Retime, Key: []byte("a\x1b"), Item: store.Item{Expiry: 5000}}
	record := store.Record{Now: 1000, Effects: []store.Effect{touch}}
	archived := archive.Record{Position: 7, Data: record.AppendTo(nil)}
	line := archive.TimeText(1000) + ` 7 TOUCH "a\x1b" until ` + archive.TimeText(5000) + "\n"
	for prefix, want := range map[string]string{"a": line, "b": ""} {
		var out strings.Builder
		if err := printChanges(&out, archived, timeSpan{0, 2000}, []byte(prefix)); err != nil || out.String() != want {
			t.Errorf("prefix %s: got %q and %v, want %q", prefix, &out, err, want)
		}
	}
}
