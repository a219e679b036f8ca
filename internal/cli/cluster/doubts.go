package cluster

import (
	"fmt"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/cluster/admin"
)

// describeDoubts says which changes the surviving shards lose together with the decisions of shard 0.
func describeDoubts(d admin.Doubts, abandoned int) string {
	const rule = "A transaction in doubt is aborted, even if it was acknowledged. " +
		"It may already be committed on a shard that was lost, does not answer, or ran a version before 0.5.0, " +
		"or on any shard if shard 0 ran such a version."
	const seeLog = "Shard 0 writes the final list to its server log before it serves."
	var lines []string
	if len(d.Parts) > 0 {
		lines = append(lines, "These keys are in doubt, because no other shard knows the outcome of their transaction "+
			"(the IDs are internal, not the names that clients gave):")
	}
	for _, p := range d.Parts {
		name := textio.Name(p.Transaction)
		lines = append(lines, fmt.Sprintf("  transaction %s, shard %d: %s", name, p.Shard, p.KeyList()))
	}
	if d.Omitted > 0 {
		lines = append(lines, fmt.Sprintf("  and %d more", d.Omitted))
	}
	for _, id := range d.Silent {
		if id != abandoned {
			lines = append(lines, fmt.Sprintf("Shard %d does not answer. More or fewer keys may be in doubt.", id))
		}
	}
	if len(lines) == 0 {
		return "No transaction on the other shards is in doubt."
	}
	return strings.Join(append(lines, rule, seeLog), "\n")
}
