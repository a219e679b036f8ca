//go:build linux

package main

import (
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

func TestQuick(t *testing.T) {
	testutil.NeedTools(t, "redis-server")
	var out strings.Builder
	args := strings.Fields("-source ../.. -valkey redis-server -rounds 6 -duration 1ms -memory 256M -pin=false")
	testutil.Must(t, run(t.Context(), args, &out))
	figures := regexp.MustCompile(`(?m)^\| .* \| [\d,]+ \(.*\) \| \w+ [\d,]+ \(.*\) \| \d.* \|$`)
	if rows := figures.FindAllString(out.String(), -1); len(rows) != len(workloads) {
		t.Errorf("%d of %d rows have figures:\n%s", len(rows), len(workloads), &out)
	}
}
