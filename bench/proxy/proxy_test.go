//go:build linux

package main

import (
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

func TestQuick(t *testing.T) {
	testutil.NeedTools(t, "haproxy")
	var out strings.Builder
	args := strings.Fields("-source ../.. -rounds 6 -duration 20ms -backlog 20 -memory 64M")
	testutil.Must(t, run(t.Context(), args, &out))
	want := len(workloads) + 2*len(hotLoads)
	figures := regexp.MustCompile(`(?m)^\| .* \| [\d,]+ \| [\d,]+ \| \d.* \|$`)
	if rows := figures.FindAllString(out.String(), -1); len(rows) != want {
		t.Errorf("%d of %d rows have figures:\n%s", len(rows), want, &out)
	}
}
