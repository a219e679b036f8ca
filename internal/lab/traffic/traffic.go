// Package traffic measures the trace of a network scenario. It reads the same fields of the nodes'
// states as the plots of the web page.
package traffic

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"weensydb/machine"
	"weensydb/trace"
)

const idle, collision = "idle", "collision"

// state has the fields that are measured.
type state struct {
	// Carrying has an entry for each channel of a link: a sender, idle or collision.
	Carrying  []string `json:"carrying"`
	Dropped   int      `json:"dropped"`
	MeanDelay string   `json:"mean_delay"`

	Window          float64 `json:"cwnd"`
	Retransmissions int     `json:"retransmissions"`
}

// meter accumulates the states of one node.
type meter struct {
	last      state
	since     time.Duration
	carried   map[string]time.Duration // at the full rate, by entry of Carrying
	maxWindow float64
}

// advance accounts for the time since the last state. If that ends in a collision, the start of
// the frame is wasted too.
func (m *meter) advance(now time.Duration, collides bool) {
	for _, what := range m.last.Carrying {
		if collides && what != idle {
			what = collision
		}
		m.carried[what] += (now - m.since) / time.Duration(len(m.last.Carrying))
	}
	m.since = now
}

// Summary returns lines about the utilization of each link and the congestion window of each
// sender, or nothing if the run has neither.
func Summary(run trace.Trace) string {
	meters := map[machine.NodeID]*meter{}
	for _, node := range run.Nodes {
		meters[node] = &meter{carried: map[string]time.Duration{}}
	}
	var end time.Duration
	for _, e := range run.Events {
		end = e.Time
		m := meters[e.Node]
		var next state
		if text, ok := e.State.(json.RawMessage); ok && json.Unmarshal(text, &next) == nil {
			m.advance(e.Time, slices.Contains(next.Carrying, collision))
			m.last, m.maxWindow = next, max(m.maxWindow, next.Window)
		} else if e.Kind == trace.Crash {
			m.advance(e.Time, false)
			m.last.Carrying = nil
		}
	}
	var lines strings.Builder
	for _, node := range run.Nodes {
		m := meters[node]
		m.advance(end, false)
		if len(m.carried) > 0 && end > 0 {
			fmt.Fprintf(&lines, "utilization: %s\n", m.utilization(end))
		}
		if m.last.MeanDelay != "" {
			fmt.Fprintf(&lines, "queue: mean delay %s, packets dropped: %d\n", m.last.MeanDelay, m.last.Dropped)
		}
		if m.maxWindow > 0 {
			fmt.Fprintf(&lines, "congestion window of %s: maximum %.1f segments, final %.1f; retransmissions: %d\n",
				node, m.maxWindow, m.last.Window, m.last.Retransmissions)
		}
	}
	return lines.String()
}

func (m *meter) utilization(total time.Duration) string {
	percent := func(d time.Duration) string { return fmt.Sprintf("%.0f%%", math.Round(100*float64(d)/float64(total))) }
	var used time.Duration
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(m.carried)) {
		if d := m.carried[what]; what != idle && what != collision && d > 0 {
			used += d
			parts = append(parts, what+" "+percent(d))
		}
	}
	text := fmt.Sprintf("%s of %v", percent(used), total)
	if len(parts) > 1 {
		text += " (" + strings.Join(parts, ", ") + ")"
	}
	if d := m.carried[collision]; d > 0 {
		text += "; collisions take " + percent(d)
	}
	return text
}
