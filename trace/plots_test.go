//go:build integration

package trace_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"weensydb/internal/lab"
	"weensydb/internal/lab/traffic"
	"weensydb/machine"
	"weensydb/trace"
)

// readPlots is the legends and the cursors of the plots, as text.
const readPlots = `[...document.querySelectorAll(".plot")].map(plot => [...plot.querySelectorAll("li")].map(li => li.textContent).join(", ") +
	" at " + plot.querySelector(".cursor").getBBox().x).join("; ")`

// testPlots checks the plots of a run whose figures are easy to compute. It lasts 64 ms, and the
// time axis goes from x=34 to x=290, which is 4 units per millisecond.
func testPlots(t *testing.T, b browser) {
	const markup = "<b>b"
	s := newStory("Plots", "", "a", markup, "link")
	for _, c := range []struct {
		ms    time.Duration
		node  machine.NodeID
		state string
	}{
		{0, "link", `{"carrying":["a","idle"]}`},
		{0, "a", `{"cwnd":1}`},
		{16, "link", `{"carrying":["a","<b>b"]}`},
		{0, "a", `{"cwnd":8}`},
		{16, "link", `{"carrying":["idle","idle"]}`},
		{0, "a", `{"cwnd":4,"ssthresh":4}`},
		{32, markup, `{"cwnd":2.5}`},
	} {
		s.at(c.ms*ms, c.node, trace.Start, "", json.RawMessage(c.state))
	}
	p := b.show(t, s.Trace, 1200, 800)
	for n, want := range map[int]string{
		2: "mean so far:, a 0%, <b>b 0% at 34; a: cwnd 1, <b>b: cwnd none, ssthresh at 34",
		4: "mean so far:, a 50%, <b>b 0% at 98; a: cwnd 8, <b>b: cwnd none, ssthresh at 98",
		6: "mean so far:, a 50%, <b>b 25% at 162; a: cwnd 4, <b>b: cwnd none, ssthresh at 162",
		7: "mean so far:, a 25%, <b>b 13% at 290; a: cwnd 4, <b>b: cwnd 2.5, ssthresh at 290",
	} {
		if got := evaluate[string](p, fmt.Sprintf("go(%d), %s", n, readPlots)); got != want {
			t.Errorf("event %d: the plots show\n%s, want\n%s", n, got, want)
		}
	}
	if got, want := evaluate[string](p, `document.querySelector("path.cwnd").getAttribute("d")`), "M34 100.5H98V20H162V66H290"; got != want {
		t.Errorf("the window of a is drawn as %s, want %s", got, want)
	}
	const barArea = `[...document.querySelectorAll("path.bar")].map(bar => bar.getBBox()).reduce((sum, box) => sum + box.width * box.height, 0) / (256 * 92)`
	if got := evaluate[float64](p, barArea); got != 0.375 {
		t.Errorf("the bars cover %v of the plot, want 0.375", got)
	}
	p.want("#utilization", "% of capacity, per 2 ms", "#utilization", "time (ms)", "#congestion", "segments")
	p.Click("#congestion svg") // its middle is at 29 ms
	p.Until("#event-title", "Row 4 ")
	if got, want := traffic.Summary(s.Trace), "utilization: 38% of 64ms (<b>b 13%, a 25%)"; !strings.Contains(got, want) {
		t.Errorf("the text says %q, want %q", got, want)
	}
}

// testLivePlots changes the scenario and the faults of the live page, whose plots must follow.
func testLivePlots(t *testing.T, b browser) {
	p := b.openLab(t, "?scenario=network/fair-share")
	s, err := lab.Find("network/fair-share")
	if err != nil {
		t.Fatal(err)
	}
	run, _ := s.World.Trace(1, nil)
	shares := regexp.MustCompile(`\((a \d+%), (b \d+%)\)`).FindStringSubmatch(traffic.Summary(run))
	evaluate[bool](p, "go(events.length), true")
	p.want("#utilization ul", shares[1], "#utilization ul", shares[2], "#congestion ul", "b: cwnd ")
	p.want("#utilization ul", "last 100 ms: a 49%, b 49%")
	p.Screenshot("plots-light")
	const colour = `getComputedStyle(document.querySelector("path.cwnd")).stroke`
	light := evaluate[string](p, colour)
	dark := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}}}
	if _, err := chromedp.Call(p.Context, emulation.SetEmulatedMedia, dark); err != nil {
		t.Fatal(err)
	}
	if evaluate[string](p, colour) == light {
		t.Errorf("the curve is %s in both color schemes", light)
	}
	p.Screenshot("plots-dark")

	p.enter("#scenario", `"network/fixed-backoff"`)
	p.Until("#utilization ul", "collision")
	p.Wait(`!document.querySelector("#congestion")`)
	p.enter("#scenario", `"network/handshake"`) // its window stays 1
	p.Wait(`document.querySelector("#plots").hidden`)
	if complaints := p.Complaints(); len(complaints) > 0 {
		t.Errorf("the browser complains: %q", complaints)
	}
}
