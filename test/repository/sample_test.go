package repository

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// sampleFence marks a console block that shows the real output of one run. Another run prints the
// same lines, but with other figures and roles, and possibly in another order.
const sampleFence = "console sample"

var (
	figure = regexp.MustCompile(`\b[0-9a-f]{16}\b|[-+]?\b\d[\d.:TZ-]*(e[-+]\d+|m?s\b|[KM]iB|B\b)?`)
	role   = regexp.MustCompile(`\b(leader|follower|learner)\b`)
	plural = regexp.MustCompile(`\b(item|segment)s\b`)
)

// shapeOf removes from a line what differs between runs.
func shapeOf(line string) string {
	line = figure.ReplaceAllString(line, "N")
	line = role.ReplaceAllString(line, "ROLE")
	line = plural.ReplaceAllString(line, "$1")
	return strings.Join(strings.Fields(line), " ")
}

// compareSample requires that each line of a sample has its own line of the same shape in output.
func compareSample(output string, sample []string) error {
	var shapes []string
	for line := range strings.Lines(output) {
		shapes = append(shapes, shapeOf(line))
	}
	for _, line := range sample {
		if line == "..." {
			continue
		}
		i := slices.Index(shapes, shapeOf(line))
		if i < 0 {
			return fmt.Errorf("no line is like %q", line)
		}
		shapes = slices.Delete(shapes, i, i+1)
	}
	return nil
}

func TestCompareSample(t *testing.T) {
	const output = "2 db2 leader -1ms ready\n1 item, 0B at 2030-01-02T03:04:05.678Z in a2999616a5729095\n"
	for sample, matches := range map[string]bool{
		"13  db2  follower  0ms  ready":                                    true,
		"...\n7 items, 1.5MiB at 2031-01-01T00:00:00Z in 589ea3f291d2fa83": true,
		"2 db3 leader 0ms ready":                                           false,
		"2 db2 leader 0ms unreachable":                                     false,
		"2 db2 leader ready":                                               false,
		"2 db2 leader 0ms ready\n2 db2 leader 0ms ready":                   false,
	} {
		if err := compareSample(output, strings.Split(sample, "\n")); (err == nil) != matches {
			t.Errorf("%q: got %v, want a match: %t", sample, err, matches)
		}
	}
}
