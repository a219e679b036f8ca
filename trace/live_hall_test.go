//go:build integration

package trace_test

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weensydb/internal/lab/course"
	"weensydb/internal/lab/live"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/browsertest"
)

// layoutFaults is a JavaScript function that lists what is cut off, covered or too small in a lesson.
//
//go:embed testdata/layout.js
var layoutFaults string

//go:embed testdata/slides.js
var slides string

// verdictsJSON has the last sentence of the answer of each lesson whose run fails, by the lesson's ID.
//
//go:embed testdata/verdicts.json
var verdictsJSON []byte

// TestLectureHall steps through the whole course with the key of a presentation clicker. A plain run samples them.
// With TEST_LONG=1, it shows both sites on all screens. To look at one lesson:
//
//	TEST_FULL=1 go test -tags integration ./trace -run 'LectureHall/exported-(zoomed|phone)/^counter$' -screenshots DIR
func TestLectureHall(t *testing.T) {
	b := browser{browsertest.Start(t)}
	var verdicts map[string]string
	testutil.Must(t, json.Unmarshal(verdictsJSON, &verdicts))
	sites := []struct {
		name string
		open func(*testing.T) (origin, page string)
	}{
		{"served", func(t *testing.T) (string, string) { return serveLab(t), "" }},
		{"exported", func(t *testing.T) (string, string) { return "file://", exportLab(t) }},
	}
	screens := []struct {
		name          string
		width, height int64
		zoom          float64
	}{{"laptop", 1366, 768, 1}, {"phone-with-toolbars", 390, 664, 1}, {"zoomed", 1920 / 2, 1080 / 2, 2}, {"phone", 390, 844, 1}}
	if everyPair := testutil.Size(0, 0, 1) == 1; !everyPair {
		// No other test opens the export from a folder, and the zoomed screen has the least room.
		sites, screens = sites[1:], screens[2:]
	}
	for _, site := range sites {
		origin, page := site.open(t)
		for _, screen := range screens {
			name := site.name + "-" + screen.name
			t.Run(name, func(t *testing.T) {
				p := &tab{b.Visit(t, origin, page, screen.width, screen.height)}
				p.Do(chromedp.EmulateViewport(screen.width, screen.height, chromedp.EmulateScale(screen.zoom)))
				p.emulate("prefers-reduced-motion", "reduce")
				for i, l := range course.Lessons() {
					t.Run(l.ID, func(lesson *testing.T) {
						if i%8 != 0 {
							testutil.SoakOnly(lesson)
						}
						p.T = lesson
						p.openLesson(origin+page, l)
						if browsertest.TakesScreenshots() {
							p.screenshotSlides(name + "-" + l.ID)
						}
						if screen.width < screen.height {
							p.checkSlides()
						} else {
							p.stepThrough(l, verdicts[l.ID])
						}
					})
				}
				if screen.width < screen.height {
					t.Run("turned", func(turned *testing.T) {
						p.T = turned
						p.openLesson(origin+page, course.FindLesson("commit"))
						p.turnPhone()
					})
				}
				if complaints := p.Complaints(); len(complaints) > 0 {
					t.Errorf("the browser complains: %q", complaints)
				}
			})
		}
	}
}

// exportLab writes the static site, and returns the path of its page for a URL.
func exportLab(t *testing.T) string {
	dir := t.TempDir()
	testutil.Must(t, os.Mkdir(filepath.Join(dir, ".git"), 0o700)) // as in a new repository for a web site
	testutil.Must(t, live.Export(t.Context(), dir, nil))
	return "/" + strings.TrimPrefix(filepath.ToSlash(dir), "/") + "/index.html"
}

func (p *tab) emulate(feature, value string) {
	p.T.Helper()
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: feature, Value: value}}}
	if _, err := chromedp.Call(p.Context, emulation.SetEmulatedMedia, media); err != nil {
		p.T.Fatal(err)
	}
}

func (p *tab) openLesson(page string, l *course.Lesson) {
	query := "?lesson=" + l.ID
	if evaluate[string](p, `location.search`) != query { // the previous lesson has not run
		p.Do(chromedp.Navigate(page + query))
	}
	if !browsertest.TakesScreenshots() { // painting takes most of the time, and the layout is the same
		evaluate[int](p, `document.documentElement.style.opacity = 0`)
	}
	p.Wait(fmt.Sprintf(`lesson?.id === %q || at("problem").textContent`, l.ID))
	if problem := evaluate[string](p, `at("problem").textContent`); problem != "" {
		p.T.Fatal(problem)
	}
}

// screenshotSlides returns to the question afterwards.
func (p *tab) screenshotSlides(name string) {
	for i := 0; evaluate[bool](p, `!(lesson.slides ??= (`+slides+`)()).next().done`); i++ {
		p.Screenshot(fmt.Sprintf("%s-%02d", name, i))
	}
	evaluate[bool](p, `history.replaceState(null, "", lessonAddress(lesson)), showPlace(), true`)
}

// checkSlides checks the layout of all slides of a lesson in one round trip, and opens the next lesson.
func (p *tab) checkSlides() {
	const check = `(%s)().flatMap(slide => (%s)().map(fault => slide + ": " + fault)).toArray()`
	evaluate[bool](p, `keepAddress = () => {}, true`) // it would take a quarter of the time
	for _, fault := range evaluate[[]string](p, fmt.Sprintf(check, slides, layoutFaults)) {
		p.T.Error(fault)
	}
	evaluate[bool](p, `goToStep(Infinity), true`)
}

// turnPhone checks that the picture follows the orientation, and that the check reports a stage that is too wide.
func (p *tab) turnPhone() {
	for _, size := range [][2]int64{{844, 390}, {768, 1024}, {390, 844}} {
		p.Do(chromedp.EmulateViewport(size[0], size[1], chromedp.EmulateMobile))
		p.Wait(fmt.Sprintf(`innerWidth === %d && !(%s)().length`, size[0], layoutFaults))
	}
	evaluate[string](p, `at("stage").style.minWidth = "640px"`)
	p.Wait(`(` + layoutFaults + `)().includes("the slide scrolls sideways")`)
}

// stepThrough presses Page Down from a lesson's question to that of the next one. To save round trips,
// only the last press is a real one.
func (p *tab) stepThrough(l *course.Lesson, verdict string) {
	query := "?lesson=" + l.ID
	texts := []string{l.Question}
	for _, step := range l.Steps {
		texts = append(texts, step.Caption)
	}
	steps := evaluate[[]struct {
		Address, Words, Verdict string
		Faults                  []string
	}](p, `[...played.steps, "answer"].map((_, i) => {
		if (i) document.activeElement.dispatchEvent(new KeyboardEvent("keydown", {key: "PageDown", bubbles: true}));
		return {address: location.search + location.hash, words: at("words").innerText.replaceAll("\u00a0", " "),
			verdict: at("result").textContent, faults: (`+layoutFaults+`)()};
	})`)
	for i, text := range append(texts, l.Explanation) {
		got := steps[i]
		if want := strings.TrimSuffix(fmt.Sprint(query, "#", i), "#0"); got.Address != want {
			p.T.Fatalf("step %d has the address %s", i, got.Address)
		}
		if want := strings.ReplaceAll(text, "`", ""); !strings.Contains(got.Words, want) {
			p.T.Errorf("step %d says %q, want %q", i, got.Words, want)
		}
		if i == len(texts) && got.Verdict != verdict {
			p.T.Errorf("the verdict is %q, want %q", got.Verdict, verdict)
		}
		if len(got.Faults) > 0 {
			p.T.Errorf("step %d: %s", i, strings.Join(got.Faults, "; "))
		}
	}
	p.Do(chromedp.KeyEvent(kb.PageDown))
	if evaluate[string](p, `location.search`) == query {
		p.T.Error("the answer does not lead to the next lesson")
	}
}
