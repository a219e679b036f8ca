//go:build linux

package main

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

// figures are the measurements of one server, in the order of the report.
type figures []figure

type figure struct {
	name     string
	decimals int
	rounds   load.Sample
}

func (f *figures) add(name string, decimals int, value float64) {
	i := slices.IndexFunc(*f, func(g figure) bool { return g.name == name })
	if i < 0 {
		i, *f = len(*f), append(*f, figure{name: name, decimals: decimals})
	}
	(*f)[i].rounds = append((*f)[i].rounds, value)
}

// report writes the median and range of each figure, with one column per server.
func report(out io.Writer, title string, rivals []rival.Rival, columns []figures) error {
	fmt.Fprintln(out)
	for _, r := range rivals {
		fmt.Fprintln(out, "$", r.CommandLine())
		title += "\t" + r.Name
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, title)
	for i, row := range columns[0] {
		fmt.Fprint(w, row.name)
		for _, column := range columns {
			fmt.Fprint(w, "\t", column[i].rounds.Show(row.decimals))
		}
		fmt.Fprintln(w)
	}
	return w.Flush()
}
