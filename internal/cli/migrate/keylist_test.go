package migrate

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/base/textio"
	"weensydb/internal/testutil"
)

func TestEveryKeyCanBeListed(t *testing.T) {
	keys := []string{`"a"`, `"a\n"`, "é\u202e", textio.BOM + "a", strings.Repeat("\xff", 250)}
	for i := range 256 {
		b := string([]byte{byte(i)})
		keys = append(keys, b, b+"key", "key"+b)
	}
	text := textio.BOM
	for _, key := range keys {
		text += textio.Name(key) + "\r\n\n" + textio.Name(key) + "\n"
	}
	list, err := ReadKeyList(strings.NewReader(text + "raw\ttab"))
	testutil.Must(t, err)
	var report strings.Builder
	list.reportMissing(&report)
	if !strings.HasSuffix(report.String(), fmt.Sprintf("\n  and %d more\n", len(keys)+1-20)) {
		t.Errorf("the report is %q", &report)
	}
	for _, key := range append(keys, "raw\ttab") {
		if !list.match(key) {
			t.Errorf("%q is not listed", key)
		}
	}
}

func TestInvalidKeyLists(t *testing.T) {
	for _, c := range [][2]string{
		{"", "no keys"},
		{textio.BOM + "\r\n\n", "no keys"},
		{"a\n" + strings.Repeat("k", 251), "line 2: a key must have"},
		{"a\n" + strings.Repeat("k", 1<<20), "line 2: "},
		{"a\rb\r", "line 1: control"},
		{"a\x00b", "line 1: control"},
		{"caf\xe9", "invalid UTF-8"},
		{`"a\q"`, "line 1: invalid quoted"},
		{strings.Repeat("\n", maxKeyLines+1), "split the list"},
	} {
		if _, err := ReadKeyList(strings.NewReader(c[0])); !strings.Contains(fmt.Sprint(err), c[1]) {
			t.Errorf("%.20q: got %v, want %q", c[0], err, c[1])
		}
	}
}
