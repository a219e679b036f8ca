//go:build linux

package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// sizes matches the counts that flags can change.
var sizes = regexp.MustCompile(`[\d,]+ (keys|items)`)

// TestCommittedPage checks that the committed results and chart are from a run with every row.
func TestCommittedPage(t *testing.T) {
	check := func(name string, wanted []string) {
		content, err := os.ReadFile("../" + name)
		if err != nil {
			t.Fatal(err)
		}
		text := sizes.ReplaceAllString(string(content), "#")
		for _, want := range wanted {
			if !strings.Contains(text, sizes.ReplaceAllString(want, "#")) {
				t.Errorf("%s lacks %q", name, want)
			}
		}
	}
	page := []string{"| sets-unpipelined | ", "## Memory per item", "## Idle connections", "## Mass expiry", "## One node over gRPC", "The same loads with " + count(*items) + " keys"}
	page = append(page, "## Snapshots", "## Quotas and users", "## Memory of a backlog")
	var chart []string
	for _, c := range contests() {
		peer := c.setup.peers()[0].Name
		page = append(page, "| "+c.name+" | "+peer+" | ")
		if !c.large {
			chart = append(chart, ">"+c.title()+" vs. ")
		}
	}
	for _, r := range restarts() {
		page = append(page, "| "+r.name())
	}
	check("results.md", page)
	check(picture, chart)
}
