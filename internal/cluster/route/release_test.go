package route

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestQueryOfLaterReleases is TestQueryFormat for versions 0.4.0 to 0.8.0. testdata/COMMIT.txt has the
// fields that a release added, with their values in the encoded query.
func TestQueryOfLaterReleases(t *testing.T) {
	for _, commit := range []string{"8fb56d22", "5c415246", "6a2167a0", "11e1b9e5", "650c6618"} {
		t.Run(commit, func(t *testing.T) { checkQueryOf(t, commit) })
	}
}

func checkQueryOf(t *testing.T, commit string) {
	encoded, err := os.ReadFile("testdata/" + commit + ".gob")
	testutil.Must(t, err)
	want, err := os.ReadFile("testdata/" + commit + ".txt")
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
