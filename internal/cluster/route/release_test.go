package route

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestQueryOfRelease4 is TestQueryFormat for version 0.4.0. testdata/8fb56d22.txt has the fields that
// it added, with their values in the encoded query.
func TestQueryOfRelease4(t *testing.T) {
	encoded, err := os.ReadFile("testdata/8fb56d22.gob")
	testutil.Must(t, err)
	want, err := os.ReadFile("testdata/8fb56d22.txt")
	testutil.Must(t, err)
	var q query
	testutil.Must(t, q.unmarshal(encoded))
	got := describeFields("query", reflect.ValueOf(q))
	for line := range strings.Lines(string(want)) {
		if !slices.Contains(got, strings.TrimSpace(line)) {
			t.Errorf("released nodes depend on: %s", line)
		}
	}
}
