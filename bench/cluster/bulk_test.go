//go:build linux

package main

import (
	"slices"
	"testing"
)

func TestMoveIsCompleteOnAllReplicas(t *testing.T) {
	for counts, complete := range map[[2 * voters]int]bool{
		{51, 51, 51, 49, 49, 49}:  true,
		{100, 100, 100, 0, 0, 0}:  false,
		{51, 51, 100, 49, 49, 49}: false,
		{51, 51, 51, 49, 49, 48}:  false,
		{50, 50, 50, 49, 49, 49}:  false,
	} {
		var nodes []*node
		for range counts {
			nodes = append(nodes, new(node))
		}
		items := itemCounter(func(n *node) (int, error) { return counts[slices.Index(nodes, n)], nil })
		if _, err := items.expectHalves(100, nodes); (err == nil) != complete {
			t.Errorf("%v: got %v", counts, err)
		}
	}
}
