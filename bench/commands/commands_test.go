//go:build linux

package main

import (
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestQuick uses Redis, whose programs take the same arguments as Valkey's.
func TestQuick(t *testing.T) {
	testutil.NeedTools(t, "redis-server", "redis-cli")
	var out strings.Builder
	args := strings.Fields("-source ../.. -valkey redis-server -valkey-cli redis-cli -items 2000 -rounds 1 -memory 64M")
	testutil.Must(t, run(t.Context(), args, &out))
	want := len(rows(2000))
	figures := regexp.MustCompile(`(?m)^\| .* \| [\d,.]+ \| [\d,.]+ \| \d.* \|$`)
	if got := figures.FindAllString(out.String(), -1); len(got) != want {
		t.Errorf("%d of %d rows have figures:\n%s", len(got), want, &out)
	}
}
