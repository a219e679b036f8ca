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

// TestCommittedPage checks that the page and the chart in docs are from a run with every row and target.
func TestCommittedPage(t *testing.T) {
	check := func(name string, wanted []string) {
		content, err := os.ReadFile("../../docs/" + name)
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
	page := []string{"| replicated sets | ", "| memory per item | ", "### Idle connections", "The same loads with " + count(*items) + " keys"}
	var chart []string
	for _, c := range contests() {
		peer := c.setup.peers()[0].Name
		page, chart = append(page, "| "+c.name+" | "+peer+" | "), append(chart, ">"+c.title()+" vs. "+peer+"<")
		for _, a := range c.aims {
			page = append(page, "| "+c.name+" | "+a.quantity.name+" : "+a.against+" | ")
		}
	}
	for _, r := range restarts() {
		page = append(page, "| "+r.name())
	}
	check("benchmarks.md", page)
	check(picture, chart)
}
