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
	testutil.Must(t, run(t.Context(), strings.Fields("-source ../.. -rounds 6 -duration 20ms -memory 64M"), &out))
	figures := regexp.MustCompile(`(?m)^\| .* \| [\d,]+ \| [\d,]+ \| \d.* \|$`)
	if rows := figures.FindAllString(out.String(), -1); len(rows) != len(workloads) {
		t.Errorf("%d of %d rows have figures:\n%s", len(rows), len(workloads), &out)
	}
}
