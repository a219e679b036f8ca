//go:build linux

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weensydb/load"
)

// measured matches what differs between runs: the description of the run, its command, the list
// of losses, the colors of the bars, and numbers.
var measured = regexp.MustCompile(`(?m)^.*; the server and|^.*\. Load average|\./matrix.*|loses\*\*:.*|fill="#\w+"|\d[\d,.]*`)

// TestCommittedPage checks that the page and the chart in docs have the wording and the
// rows that the program writes.
func TestCommittedPage(t *testing.T) {
	r := sound()
	r.Rows = nil
	for _, c := range contests() {
		for i, other := range c.rivals[1:] {
			row := row{
				Name: c.name, Ours: c.rivals[0].Name, Other: other.Name,
				ours: []load.Result{result(1, 2), result(1, 2)}, others: []load.Result{result(2, 1), result(2, 1)},
			}
			if i == 0 {
				row.aim = c.aim
			}
			r.Rows = append(r.Rows, row)
		}
	}
	read := func(dir, name string) string {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	const docs, page = "../../docs", "benchmarks.md"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, page), []byte(read(docs, page)), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := r.replace(filepath.Join(dir, page)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{page, picture} {
		committed := strings.Split(measured.ReplaceAllString(read(docs, name), "#"), "\n")
		written := strings.Split(measured.ReplaceAllString(read(dir, name), "#"), "\n")
		if len(committed) != len(written) {
			t.Errorf("%s has %d lines, but the program writes %d", name, len(committed), len(written))
		}
		for i := range min(len(committed), len(written)) {
			if committed[i] != written[i] {
				t.Errorf("%s:%d is\n%s\nbut the program writes\n%s", name, i+1, committed[i], written[i])
				break
			}
		}
	}
}
