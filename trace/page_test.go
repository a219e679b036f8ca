//go:build integration

package trace_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/browsertest"
	"weensydb/machine"
	"weensydb/trace"
)

func TestPage(t *testing.T) {
	b := browser{browsertest.Start(t)}
	for _, c := range []struct {
		name string
		test func(*testing.T, browser)
	}{
		{"steps", testSteps}, {"steps that are wrong", testWrongSteps}, {"controls", testControls}, {"play", testPlay}, {"long", testLong}, {"states", testStates},
		{"phone", testPhone}, {"paper", testPaper}, {"hostile", testHostile}, {"complaints", testComplaints},
		{"filter", testFilter}, {"live", testLive}, {"course", testCourse}, {"plots", testPlots}, {"live plots", testLivePlots},
		{"topology", testTopology}, {"lies", testLies}, {"raft", testRaft}, {"foreign", testForeign}, {"static course", testStaticCourse},
		{"contrast", testContrast},
	} {
		if testutil.Quick() && !slices.Contains([]string{"hostile", "filter", "live", "plots"}, c.name) {
			continue // each takes seconds
		}
		t.Run(c.name, func(t *testing.T) { c.test(t, b) })
	}
}

// show opens the page of a run, about which the browser must not complain.
func (b browser) show(t *testing.T, run trace.Trace, width, height int64) *tab {
	t.Helper()
	p := b.open(t, written(t, "html", run), width, height)
	t.Cleanup(func() {
		if complaints := p.Complaints(); len(complaints) > 0 {
			t.Errorf("the browser complains: %q", complaints)
		}
	})
	return p
}

// testSteps walks through a run and back.
func testSteps(t *testing.T, b browser) {
	run := sample()
	p := b.show(t, run, 1200, 800)
	for _, key := range []string{"ArrowRight", "ArrowLeft"} {
		if err := walk(p, run, key); err != nil {
			t.Fatalf("%s: %v", key, err)
		}
	}
}

// violated returns the number of the event that breaks the invariant.
func violated(run trace.Trace) int {
	return slices.IndexFunc(run.Events, func(e trace.Event) bool { return e.Kind == trace.Violation }) + 1
}

// testWrongSteps holds a page against runs that are other than its own, each in
// one event.
func testWrongSteps(t *testing.T, b browser) {
	p := b.show(t, sample(), 1200, 800)
	for name, change := range map[string]struct {
		event int
		to    trace.Event
	}{
		"no violation":    {violated(sample()), trace.Event{Kind: trace.Blocked}},
		"another message": {5, trace.Event{Kind: trace.Send, Message: &trace.Message{Kind: "REPLY"}}},
		"another state":   {3, trace.Event{Kind: trace.Start, Node: "3", State: json.RawMessage(`{"state":"HELD"}`)}},
		"no crash":        {30, trace.Event{Kind: trace.Timer, Node: "1"}},
	} {
		other := sample()
		other.Events[change.event-1] = change.to
		evaluate[string](p, fmt.Sprintf(`location.hash = "%d"`, change.event))
		p.Wait(fmt.Sprintf(`document.querySelector("#event-title").textContent.startsWith("Row %d ")`, change.event))
		if check(p, sample(), change.event) != nil || check(p, other, change.event) == nil {
			t.Errorf("%s: nobody sees it", name)
		}
	}
}

func testControls(t *testing.T, b browser) {
	run := sample()
	last, red := len(run.Events), violated(run)
	p := b.show(t, run, 1200, 800)
	key, click := chromedp.KeyEvent, func(selector string) chromedp.Action[chromedp.Void] {
		return chromedp.Click(chromedp.CSS(selector))
	}
	for i, c := range []struct {
		do    chromedp.Action[chromedp.Void]
		event int
	}{
		{click("#forward"), 2}, {click("#forward"), 3}, {click("#back"), 2}, {click("#last"), last}, {click("#first"), 1},
		{key("k"), 1}, {key("j"), 2}, {key(kb.ArrowDown), 3}, {key(kb.ArrowUp), 2}, {key(kb.PageDown), 3}, {key(kb.PageUp), 2},
		{key(kb.End), last}, {key("j"), last}, {key(kb.Home), 1}, {key("v"), red}, {key(kb.ArrowLeft), red - 1}, {click("#badge"), red},
		{click("li[data-seq='30']"), 30}, {chromedp.Focus(chromedp.CSS("#slider")), 30}, {key(kb.ArrowRight), 31}, {key(kb.ArrowLeft), 30},
		{chromedp.Focus(chromedp.CSS("#back")), 30}, {key(" "), 29}, // a button does what it is for
	} {
		p.rest()
		p.Do(c.do)
		if err := check(p, run, c.event); err != nil {
			t.Fatalf("control %d: %v", i, err)
		}
	}
}

// testPlay plays to the violation, where it halts, and from there to the end.
func testPlay(t *testing.T, b browser) {
	run := sample()
	p := b.show(t, run, 1200, 800)
	evaluate[string](p, `document.querySelector("#speed").value = "50"`)
	for _, halt := range []int{violated(run), len(run.Events), violated(run)} { // it begins anew at the end
		p.Do(chromedp.KeyEvent(" "))
		p.Wait(fmt.Sprintf(`!document.querySelector(".playing") && document.querySelector("#event-title").textContent.startsWith("Row %d ")`, halt))
		if err := check(p, run, halt); err != nil {
			t.Fatal(err)
		}
	}
	p.Do(chromedp.KeyEvent(kb.Home))
	evaluate[string](p, `document.querySelector("#speed").value = "1"`)
	p.Do(chromedp.Click(chromedp.CSS("#play")))
	p.Wait(`document.querySelector(".playing") && !document.querySelector("#event-title").textContent.startsWith("Row 1 ")`)
	p.Do(chromedp.Click(chromedp.CSS("#play")))
	if evaluate[bool](p, `document.querySelector(".playing") !== null`) {
		t.Error("it plays on")
	}
}

// testLong wants of 5,000 events only those in the page that are in view.
func testLong(t *testing.T, b browser) {
	run := long(455)
	p := b.show(t, run, 1200, 800)
	for _, c := range []struct {
		key   string
		event int
	}{{kb.End, len(run.Events)}, {kb.ArrowLeft, len(run.Events) - 1}, {kb.Home, 1}} {
		p.Do(chromedp.KeyEvent(c.key))
		if err := check(p, run, c.event); err != nil {
			t.Fatal(err)
		}
		if rows := evaluate[int](p, `document.querySelectorAll("li").length`); rows > 100 {
			t.Errorf("%d rows", rows)
		}
	}
}

// testFilter hides a kind of message and a node. Their rows and arrows go, and steps skip them.
func testFilter(t *testing.T, b browser) {
	run := sample()
	p := b.show(t, run, 1200, 1400)
	var want []uint64
	for _, e := range run.Events {
		if m := e.Message; e.Node != "3" && (m == nil || m.Kind != "REQUEST") {
			want = append(want, e.Seq)
		}
	}
	p.Click(`#filter [value="REQUEST"]`)
	p.Click(`#filter [value="3"]`)
	if rows := evaluate[[]uint64](p, `[...document.querySelectorAll("li")].map(li => +li.dataset.seq)`); !slices.Equal(rows, want) {
		t.Errorf("rows %v, want %v", rows, want)
	}
	steps := evaluate[[]uint64](p, fmt.Sprintf(`Array.from({length: %d}, () => {
		const row = +document.querySelector("li[aria-current]").dataset.seq;
		document.querySelector("#forward").click();
		return row;
	})`, len(want)))
	if !slices.Equal(steps, want) {
		t.Errorf("steps %v, want %v", steps, want)
	}
	if evaluate[bool](p, `document.querySelector('[data-node="3"], .arrow.colour0') !== null`) {
		t.Error("node 3 or a REQUEST is still drawn")
	}
}

// testStates wants states so that people can read them, be they deeper than any
// page is wide.
func testStates(t *testing.T, b browser) {
	s := newStory("States", "", "1")
	for _, text := range []string{
		`{"clock":9,"view":{"number":2,"members":["1","2"]},"locks":[{"name":"a","request":{"time":1,"node":"1"},"deferred":[{"time":2},{"time":3}]},{"name":"b","request":{}}],"awaits":[]}`,
		`{"clock":9,"view":{"number":2,"members":["1"]}}`,
		`["a",null]`,
		`{"deep":` + strings.Repeat(`{"a":`, 2000) + "1" + strings.Repeat("}", 2000) + `,"list":` + strings.Repeat("[", 2000) + strings.Repeat("]", 2000) + "}",
	} {
		s.at(ms, "1", trace.Start, "", json.RawMessage(text))
	}
	p := b.show(t, s.Trace, 1200, 800)
	for i, want := range []string{
		"clock=9* view=* .number=2* .members=1, 2* locks 1=* .name=a* .request=time 1, node 1* .deferred=time 2; time 3* locks 2=* .name=b* .request=none* awaits=none*",
		"clock=9 view= .number=2 .members=1*",
		"state=a, null*",
		"deep=* .a=* ..a=* ...a=* ....a={",
	} {
		got := evaluate[string](p, fmt.Sprintf(`go(%d), [...document.querySelectorAll("article dt")].map(dt => ".".repeat(dt.className.slice(2)) + dt.textContent +
			"=" + dt.nextSibling.textContent.replaceAll("\u00a0", " ") + (dt.nextSibling.querySelector("mark") ? "*" : "")).join(" ")`, i+1))
		if !strings.HasPrefix(got, want) || i < 3 && got != want {
			t.Errorf("state %d is\n%.300s, want\n%s", i+1, got, want)
		}
	}
}

// testPhone wants nothing to the right of a small screen, and the controls on it.
func testPhone(t *testing.T, b browser) {
	crowd := newStory("Seven nodes with long names and a title that is longer than any phone is wide", script,
		"coordinator", "worker-1", "worker-2", "worker-3", "worker-4", "worker-5", "worker-6")
	crowd.receive(ms, crowd.send("coordinator", "worker-6", "AVERYLONGKINDOFMESSAGEWITHOUTSPACES"), state{State: strings.Repeat("long", 40)})
	for _, run := range []trace.Trace{sample(), crowd.Trace} {
		p := b.show(t, run, 360, 740)
		if width := evaluate[int](p, `document.documentElement.scrollWidth`); width != 360 {
			t.Errorf("%s: %d pixels wide, not 360", run.Title, width)
		}
		if bottom := evaluate[float64](p, `document.querySelector("footer").getBoundingClientRect().bottom`); bottom > 740.5 {
			t.Errorf("%s: the controls end at %v of 740", run.Title, bottom)
		}
	}
}

// testPaper wants every event on paper, and the screen as it was.
func testPaper(t *testing.T, b browser) {
	run := sample()
	p := b.show(t, run, 1200, 800)
	p.Do(chromedp.KeyEvent(kb.PageDown))
	evaluate[bool](p, `addEventListener("beforeprint", () => { window.printed = document.querySelectorAll("li").length }), true`)
	pdf := result(p, chromedp.PrintToPDF())
	if pages := bytes.Count(pdf, []byte("/Type /Page\n")); !bytes.HasPrefix(pdf, []byte("%PDF-")) || pages != 2 {
		t.Errorf("%d pages in %.20q", pages, pdf)
	}
	if rows := evaluate[int](p, `window.printed`); rows != len(run.Events) {
		t.Errorf("%d of %d events are on paper", rows, len(run.Events))
	}
	if err := check(p, run, 2); err != nil {
		t.Error(err)
	}
}

// testHostile puts what would be HTML, or a property of every object, everywhere.
func testHostile(t *testing.T, b browser) {
	evil := `</script><script>document.title = "changed"</script><img src=x onerror=alert(1)>` + "\u2028"
	s := newStory(evil, evil, "__proto__", machine.NodeID(evil))
	s.at(0, "__proto__", trace.Start, "", state{State: evil})
	s.at(ms, "__proto__", trace.Command, evil, nil)
	s.receive(ms, s.send("__proto__", machine.NodeID(evil), "constructor"), state{State: "__proto__"})
	s.receive(ms, s.send(machine.NodeID(evil), "__proto__", evil), nil)
	p := b.show(t, s.Trace, 1200, 800)
	if err := walk(p, s.Trace, "j"); err != nil {
		t.Error(err)
	}
	if title := evaluate[string](p, `document.title`); strings.TrimSpace(title) != strings.TrimSpace(evil) {
		t.Errorf("the title is %q", title)
	}
}

// testComplaints shows that errors, and requests for something, are found.
func testComplaints(t *testing.T, b browser) {
	page := written(t, "html", sample())
	free := strings.Replace(page, `http-equiv="Content-Security-Policy"`, "", 1)
	foreign := `<img src="http://127.0.0.1:1/x.png"><script>undefined.x</script></body>`
	for name, c := range map[string]struct {
		page       string
		complaints []string
	}{
		"with the policy":    {page, []string{"Loading the image", "Executing inline script"}},
		"without the policy": {free, []string{"request for http://127.0.0.1:1/x.png", "exception"}},
	} {
		p := b.open(t, strings.Replace(c.page, "</body>", foreign, 1), 1200, 800)
		all := strings.Join(p.Complaints(), "\n")
		for _, complaint := range c.complaints {
			if !strings.Contains(all, complaint) {
				t.Errorf("%s: complaints %q, want %q", name, all, complaint)
			}
		}
	}
}
