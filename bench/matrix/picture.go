//go:build linux

package main

import (
	"html/template"
	"io"
	"slices"
)

// Measures of the picture, in its own units.
const (
	barsAt    = 390 // to the left are the names
	barsWidth = 330
	barHeight = 22
)

// A bar is a row's ratio of processor time, with the spread.
type bar struct {
	Y                 int
	Label, Text       string
	Width, Low, Range float64
	Better            bool
}

// againstFastest returns, for each load of the small stores, the row of the peer with the least CPU time.
func (r report) againstFastest() (rows []row) {
	for _, row := range append(r.Applications(), r.Rows(false)...) {
		switch last := len(rows) - 1; {
		case last < 0 || rows[last].name != row.name:
			rows = append(rows, row)
		case row.ratio(cpu).Median() > rows[last].ratio(cpu).Median():
			rows[last] = row
		}
	}
	return rows
}

// draw draws the processor time of an operation, since that is the figure which a
// busy machine disturbs least: a bar for each row, and a line where both are equal.
func (r report) draw(w io.Writer) error {
	most, rows := 1.0, r.againstFastest()
	for _, row := range rows {
		most = max(most, 1.2*row.ratio(cpu).Median())
	}
	scale := barsWidth / most
	var bars []bar
	for i, row := range rows {
		s := row.ratio(cpu)
		low, high := slices.Min(s), min(slices.Max(s), most) // an outlier is cut
		bars = append(bars, bar{
			Y: 40 + i*barHeight, Label: row.title() + " vs. " + row.Other, Text: s.Show(2),
			Width: s.Median() * scale, Low: barsAt + low*scale, Range: (high - low) * scale, Better: s.Median() <= 1,
		})
	}
	return drawing.Execute(w, map[string]any{
		"Bars": bars, "At": barsAt, "Equal": barsAt + scale, "TextAt": barsAt + barsWidth + 10,
		"Height": 50 + len(bars)*barHeight, "Bottom": 40 + len(bars)*barHeight,
	})
}

var drawing = template.Must(template.New("").Parse(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 860 {{.Height}}" font-family="sans-serif" font-size="12">
<rect width="860" height="{{.Height}}" fill="white"/>
<text x="10" y="20" font-size="14">Server CPU time per operation, WeensyDB relative to the fastest other server. Shorter is better.</text>
{{range .Bars}}<text x="10" y="{{.Y}}" dy="13">{{.Label}}</text>
<rect x="{{$.At}}" y="{{.Y}}" width="{{printf "%.1f" .Width}}" height="16" fill="{{if .Better}}#3a7d5c{{else}}#b5651d{{end}}"/>
<rect x="{{printf "%.1f" .Low}}" y="{{.Y}}" transform="translate(0 7)" width="{{printf "%.1f" .Range}}" height="2" fill="black"/>
<text x="{{$.TextAt}}" y="{{.Y}}" dy="13">{{.Text}}</text>
{{end}}<line x1="{{printf "%.1f" .Equal}}" x2="{{printf "%.1f" .Equal}}" y1="32" y2="{{.Bottom}}" stroke="black" stroke-dasharray="3"/>
</svg>
`))
