//go:build integration

package trace_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/css"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"weensydb/internal/lab"
	"weensydb/internal/lab/faultmodel"
	"weensydb/internal/testutil/browsertest"
	"weensydb/sim"
)

// timeClick makes a promise of the milliseconds from the next click until the new run is painted.
// A task that is queued in an animation frame runs after that frame is rendered.
const timeClick = `window.answered = new Promise(done => addEventListener("click", click => {
	addEventListener("run", () => requestAnimationFrame(() => setTimeout(() => done(performance.now() - click.timeStamp))), {once: true});
}, {once: true, capture: true})), true`

// readingTime is how long a user looks at a menu. The page requests the result of the
// selected item meanwhile; without that prefetch, the time includes the request and the replay.
const readingTime = 300 * time.Millisecond

// BenchmarkClick crashes a node in the live laboratory with the mouse, and measures in Chromium
// how long the result takes to appear.
func BenchmarkClick(b *testing.B) {
	name, events := longestScenario(b)
	chromium := browser{browsertest.Start(b)}
	for _, c := range []struct {
		scenario   string
		row        int
		prefetched bool
	}{{"two-phase-commit/fault-free", 15, false}, {"two-phase-commit/fault-free", 15, true}, {name, events / 2, false}, {name, events / 2, true}} {
		b.Run(fmt.Sprintf("%s,prefetched=%v", c.scenario, c.prefetched), func(b *testing.B) {
			p := chromium.openLab(b, fmt.Sprintf("?scenario=%s#%d", c.scenario, c.row))
			// The developer tools, which a user has closed, would report every change and request.
			for _, disable := range []cdp.Command[cdp.Empty, cdp.Empty]{css.Disable, dom.Disable, network.Disable} {
				if _, err := chromedp.Call(p.Context, disable, cdp.Empty{}); err != nil {
					b.Fatal(err)
				}
			}
			var times []float64
			for b.Loop() {
				p.Click("#network .up")
				time.Sleep(readingTime)
				evaluate[bool](p, timeClick)
				if !c.prefetched {
					evaluate[bool](p, `addEventListener("click", () => { kept = undefined; }, {once: true, capture: true}), true`)
				}
				p.Click(`#menu [data-do="crash"]`)
				times = append(times, result(p, chromedp.Evaluate[float64]("answered", chromedp.EvalAwaitPromise)))
				b.ReportMetric(evaluate[float64](p, "events.length"), "events")
				p.Click("#undo")
				p.Until("#event-title", fmt.Sprintf("Row %d ", c.row))
			}
			slices.Sort(times)
			b.ReportMetric(0, "ns/op") // it would include the remote control
			b.ReportMetric(times[len(times)/2], "median-ms/click")
			b.ReportMetric(times[len(times)-1], "max-ms/click")
		})
	}
}

// longestScenario returns the longest one in which nodes can crash.
func longestScenario(b *testing.B) (name string, events int) {
	for _, p := range lab.Protocols() {
		for _, s := range p.Scenarios {
			script, err := s.World.Parse(s.Faults)
			if err != nil {
				b.Fatal(err)
			}
			crashes := slices.Contains(faultmodel.Of(&s).Faults, sim.Crash)
			if run, _ := s.World.Trace(1, script); crashes && len(run.Events) > events {
				name, events = s.Name, len(run.Events)
			}
		}
	}
	return name, events
}
