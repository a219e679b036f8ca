package server

import (
	"strings"
	"testing"

	"weensydb/internal/wire"
)

// TestHelpMatchesParser checks that help lists every request and that each listed one parses.
func TestHelpMatchesParser(t *testing.T) {
	listed := map[wire.Op]bool{wire.Nothing: true, wire.Error: true, wire.Hangup: true}
	for dialect, reply := range helpReplies {
		if len(reply) > smallBuffer {
			t.Errorf("the help of %v has %d bytes, more than a small buffer", wire.Dialect(dialect), len(reply))
		}
		for line := range strings.Lines(reply) {
			usage, isCommand := strings.CutPrefix(line, "  ")
			if !isCommand {
				continue
			}
			usage, _, _ = strings.Cut(usage, "  ")
			usage = strings.NewReplacer("protocol NAME", "protocol weensy", "[FLAG...]", "", "POSITION]", "1", "|N]", "|1]").Replace(usage)
			required, _, _ := strings.Cut(usage, "[")
			for _, request := range append(expandUsage(usage), expandUsage(required)...) {
				parser := wire.Parser{Dialect: wire.Dialect(dialect), MaxItemSize: 100}
				var r wire.Request
				if _, ok := parser.Next([]byte(request+"\r\nx\r\n"), &r); !ok || r.Op == wire.Error {
					t.Errorf("%v rejects %q: %s", parser.Dialect, request, r.Err)
				}
				listed[r.Op] = true
			}
		}
	}
	for op := wire.Op(0); op.Valid(); op++ {
		if !listed[op] && op != wire.Mechanisms && op != wire.Stamps {
			t.Errorf("help does not list %v", op)
		}
	}
}

// expandUsage returns a request for each alternative of a usage line, with 1 for every placeholder.
func expandUsage(usage string) []string {
	requests := []string{""}
	for _, word := range strings.Fields(usage) {
		if word == strings.ToUpper(word) {
			word = "1"
		}
		var longer []string
		for _, request := range requests {
			for choice := range strings.SplitSeq(strings.Trim(word, "[]"), "|") {
				longer = append(longer, strings.TrimSpace(request+" "+choice))
			}
		}
		requests = longer
	}
	return requests
}
