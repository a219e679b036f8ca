package server

import (
	"strconv"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/base/textio"
)

// healthStats answers "stats health". It does not use the backend, so it works without a leader.
func (e *env) healthStats(w rows, grant *auth.Grant) {
	report := e.Health.Report()
	visible := report.Visible(grant)
	w.stat("age_us", time.Since(report.Time).Microseconds())
	w.stat("conditions", len(visible))
	for i, c := range visible[:min(len(visible), maxConditions)] {
		for _, field := range [][2]string{{"name", c.Name}, {"severity", c.Severity}, {"where", c.Where}, {"summary", c.Summary}, {"advice", c.Advice}} {
			if field[1] != "" {
				w.stat(strconv.Itoa(i+1)+":"+field[0], textio.Line(field[1]))
			}
		}
	}
	w.end()
}

// maxConditions limits the reply, which does not wait for buffer memory.
const maxConditions = 20
