package migrate

import (
	"bytes"
	"fmt"
	"testing"

	"weensydb/internal/testutil"
)

// usualLines are those that the scanner must read by itself.
var usualLines = []string{
	`{"key":"k","value":"v"}`,
	`{"key":"k","flags":4294967295,"expiry":"2030-01-01T00:00:00.001Z","id":1,"cas":18446744073709551615,"value":""}`,
	`{ "value": "\u00e9\n\"\ud83d\ude00", "key": "é\\" }`,
	`{"key_base64":"AA==","value_base64":"YW\nF\/"}`,
	`{"key":"","value_base64":""}`,
}

// otherFields are invalid or unusual after a key.
var otherFields = []string{
	`"flags":1`, `"value":null`, `"value":1`, `"value":["a"]`, `"Value":"v"`, `"\u0076alue":"v"`, `"value":"\ud83d"`,
	"\"value\":\"\xff\"", "\"value\":\"\x00\"", `"value_base64":"YQ"`, `"value_base64":[1]`, `"value"`, `"value":"v",`,
	`"value":"v"}`, `"value":"v"} {`, `"value":"v","value":"w"`, `"value":"v","value_base64":""`, `"value":"v","key":"k"`,
	`"value":"v","flags":4294967296`, `"value":"v","flags":-0`, `"value":"v","flags":1.0`, `"value":"v","flags":01`,
	`"value":"v","id":"1"`, `"value":"v","cas":1e3`, `"value":"v","expiry":""`, `"value":"v","expiry":"soon"`,
	`"value":"v","stale":true`, `"value":"v","kind":"message"`, `"value":"v","other":1`,
}

func TestScannerReadsUsualLines(t *testing.T) {
	var s itemScanner
	for _, line := range usualLines {
		if _, ok := s.scan([]byte(line)); !ok {
			t.Errorf("%s is left to parseItemLine", line)
		}
	}
}

// FuzzScanner: the scanner gives the items and the errors of parseItemLine, and does not change a line.
func FuzzScanner(f *testing.F) {
	for _, line := range append(usualLines, ``, `{}`, `[]`, `{"value":"v"}`, `{"key":"k","value":"v"`) {
		f.Add([]byte(line))
	}
	for _, fields := range otherFields {
		f.Add([]byte(`{"key":"k",` + fields + `}`))
	}
	var s itemScanner
	f.Fuzz(func(t *testing.T, line []byte) {
		original := bytes.Clone(line)
		got := fmt.Sprint(s.parse(line))
		want := fmt.Sprint(parseItemLine(original))
		if got != want || !bytes.Equal(line, original) {
			t.Errorf("%q, now %q: got %s, want %s", original, line, got, want)
		}
	})
}

func TestMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{Name: "repeated-field", Test: "FuzzScanner", File: "itemscanner.go",
			Old: "seen&field != 0", New: "!active && seen&field != 0"},
		{Name: "trailing-text", Test: "FuzzScanner", File: "itemscanner.go",
			Old: "d.InputOffset() == int64(len(line))", New: "(active || d.InputOffset() == int64(len(line)))"},
		{Name: "retry-overwrites", Test: "TestImportBatchesRepeatedKeys", File: "importer.go",
			Old: "replaced := ", New: "replaced := !active && "},
	})
}
