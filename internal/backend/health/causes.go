package health

import (
	"slices"
	"strings"
)

// Causes returns one condition for each cause, for people to read. It keeps their order.
func Causes(conditions []Condition) []Condition { return mergeShards(mergeNodes(conditions)) }

// mergeNodes makes missing nodes part of the condition that they bring about in their group.
func mergeNodes(conditions []Condition) []Condition {
	causes := slices.Clone(conditions)
	for _, part := range conditions {
		if part.Name != NodeUnavailable {
			continue
		}
		group, node, _ := strings.Cut(part.Where, "node ")
		whole := slices.IndexFunc(causes, func(c Condition) bool { return concernsQuorum(c) && c.Where == strings.TrimSuffix(group, ", ") })
		if whole >= 0 {
			causes[whole].Summary += " Node " + node + " at " + part.Summary
			causes = slices.DeleteFunc(causes, func(c Condition) bool { return c == part })
		}
	}
	return causes
}

func concernsQuorum(c Condition) bool {
	return c.Name == NoLeader || c.Name == NoFaultTolerance || c.Name == ShardUnavailable
}

// mergeShards makes unreached shards part of NoLeader, because a node that is cut off has both.
// It modifies conditions.
func mergeShards(conditions []Condition) []Condition {
	var shards []string
	for _, c := range conditions {
		if isUnreached(c) {
			shards = append(shards, c.Where)
		}
	}
	whole := slices.IndexFunc(conditions, func(c Condition) bool { return c.Name == NoLeader })
	if whole < 0 || len(shards) == 0 {
		return conditions
	}
	conditions[whole].Summary += " Also unavailable: " + strings.Join(shards, ", ") + "."
	return slices.DeleteFunc(conditions, isUnreached)
}

// isUnreached reports whether c is Unreached or UnreachedEmpty, perhaps with merged nodes.
func isUnreached(c Condition) bool {
	return strings.HasPrefix(c.Summary, Unreached.Summary) || strings.HasPrefix(c.Summary, UnreachedEmpty.Summary)
}
