//go:build linux

package rival

import "weensydb/internal/clients/load"

// A Comparison is the result of bench/cluster, which passes it to bench/matrix as JSON.
type Comparison struct {
	Tables string // Markdown
	Rows   []ComparedRow
}

// A ComparedRow is one workload of a Comparison.
type ComparedRow struct {
	Name    string
	Results [][]load.Result // by server and round; WeensyDB is first
}
