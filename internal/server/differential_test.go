package server_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

var (
	oracle  = flag.String("oracle", "/usr/bin/memcached", "the memcached program that ours is compared with")
	subject = flag.String("subject", "", "a memcached program that stands in for ours")
	streams = flag.Int("streams", testutil.Pick(10, 40), "how many random streams of each kind are compared")
	seed    = flag.Uint64("seed", testutil.DefaultSeed(), "of the random streams; 0 takes one from the clock")
)

// A comparison runs streams on both sides.
type comparison struct {
	ours, theirs *side
	matched      map[string]bool // names of the differences that were met
	clock        *conn           // to theirs; opened by withinASecond
}

func newComparison(t *testing.T) *comparison {
	testutil.NeedTools(t, *oracle)
	c := &comparison{theirs: &side{addr: startMemcached(t, *oracle), names: names{}}, matched: map[string]bool{}}
	c.ours = &side{names: names{}}
	if *subject != "" {
		c.ours.addr = startMemcached(t, *subject)
	} else {
		c.ours.addr = openDB(t, weensydb.Config{}).MemcacheAddr()
	}
	t.Cleanup(func() {
		c.ours.close()
		c.theirs.close()
	})
	return c
}

// reset empties both sides and forgets the tokens: the two may have given
// different numbers of them.
func (c *comparison) reset() {
	c.ours.names, c.theirs.names = names{}, names{}
	c.step(request{text: "flush_all\r\n"}, nil)
}

// withinASecond runs a comparison on empty sides, and returns its error. Each side has its own clock, so a
// comparison that fails while one of them advances by a second is repeated.
func (c *comparison) withinASecond(t *testing.T, compare func() error) (err error) {
	if c.clock == nil {
		c.clock = dial(t, c.theirs.addr)
	}
	testutil.Poll(func() bool {
		began, second := time.Now(), statOf(t, c.clock, "time")
		c.reset()
		if err = compare(); err == nil {
			return true
		}
		c.ours.close()
		c.theirs.close()
		return statOf(t, c.clock, "time") == second && time.Since(began) < time.Second
	})
	return err
}

// play compares the requests of a scene up to the first difference.
func (c *comparison) play(scene []request) error {
	for _, r := range scene {
		if goOn, err := c.step(r, nil); !goOn || err != nil {
			return err
		}
	}
	return nil
}

// step asks both sides and says whether the stream can go on: not after an
// accepted difference that leaves them in different states.
func (c *comparison) step(r request, cuts []int) (goOn bool, err error) {
	a, err := c.ours.ask(r, cuts)
	if err != nil {
		return false, fmt.Errorf("%q: ours: %w", shorten(r.text), err)
	}
	b, err := c.theirs.ask(r, cuts)
	if err != nil {
		return false, fmt.Errorf("%q: theirs: %w", shorten(r.text), err)
	}
	if r.last {
		c.ours.close()
		c.theirs.close()
	}
	same := sameAnswer(a, b)
	for _, d := range differences {
		if d.stands() && (!same || d.diverges) && d.covers(r.text, a, b) {
			c.matched[d.name] = true
			return !d.diverges, nil
		}
	}
	if same {
		return true, nil
	}
	at := 0
	for at < len(a) && at < len(b) && a[at] == b[at] {
		at++
	}
	at = max(at-40, 0)
	return true, fmt.Errorf("%q\n   ours: %q\n theirs: %q\n from byte %d", shorten(r.text), shorten(a[at:]), shorten(b[at:]), at)
}

// apart are the conversations that cannot be compared: what memcached makes of
// some depends on how they are cut, others tell what is only its own.
var apart = regexp.MustCompile(`limit-line|binary\.txt|admin-`)

// TestDifferentialHandmade compares the requests of the conversations and of
// testdata/differential.txt, paragraph by paragraph.
func TestDifferentialHandmade(t *testing.T) {
	testutil.Heavy(t)
	c := newComparison(t)
	files, _ := filepath.Glob("testdata/memcached/*.txt")
	for _, file := range append(files, "testdata/differential.txt") {
		if apart.MatchString(file) {
			continue
		}
		scenes, err := scenesOf(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, scene := range scenes {
			if err := c.withinASecond(t, func() error { return c.play(scene) }); err != nil {
				t.Errorf("%s: %v", file, err)
			}
		}
	}
	for _, d := range differences {
		if !c.matched[d.name] && d.expected() {
			t.Errorf("the difference %q is never met: is it one?", d.name)
		}
	}
}

// TestDifferentialCatches spoils our answers on the way: each must be noticed.
func TestDifferentialCatches(t *testing.T) {
	testutil.Heavy(t)
	replace := func(old, new string) func(string) string {
		return func(answer string) string { return strings.Replace(answer, old, new, 1) }
	}
	for _, d := range []struct {
		name, before, request string
		spoil                 func(string) string
	}{
		{"a byte of a value", "set k 0 0 3\r\nabc\r\n", "get k\r\n", replace("abc", "abd")},
		{"a line end", "set k 0 0 3\r\nabc\r\n", "get k\r\n", replace("\r\n", "\n")},
		{"another answer", "", "set k 0 0 1\r\na\r\n", replace("STORED", "NOT_STORED")},
		{"another error", "", "mg k v v\r\n", replace("duplicate", "invalid")},
		{"no answer", "", "delete none\r\n", replace("NOT_FOUND\r\n", "")},
		{"an answer to noreply", "", "delete none noreply\r\n", func(string) string { return "NOT_FOUND\r\n" }},
		{"the order of flags", "set k 0 0 1\r\na\r\n", "mg k f s\r\n", replace("f0 s1", "s1 f0")},
		{"a token that has changed", "set k 0 0 1\r\na\r\n", "gets k\r\nset k 0 0 1\r\nb\r\ngets k\r\n", sameTokens},
		{"a time left", "set k 0 100 1\r\na\r\n", "mg k t\r\n", replace("t100", "t110")},
		{"a mark", "set k 0 0 1\r\na\r\nmd k I\r\n", "mg k\r\n", replace(" W", "")},
	} {
		t.Run(d.name, func(t *testing.T) {
			c := newComparison(t)
			scene := []request{{text: d.before}, {text: d.request}}
			if err := c.withinASecond(t, func() error { return c.play(scene) }); err != nil {
				t.Fatalf("unspoilt: %v", err)
			}
			c.step(request{text: "delete k\r\n" + d.before}, nil)
			c.ours.spoil = d.spoil
			if _, err := c.step(request{text: d.request}, nil); err == nil {
				t.Error("not noticed")
			}
		})
	}
}

// sameTokens gives each value of an answer the token of the first.
func sameTokens(answer string) string {
	first := classicCAS.FindStringSubmatch(strings.SplitAfter(answer, "\n")[0])
	lines := strings.SplitAfter(answer, "\n")
	for i, l := range lines {
		if m := classicCAS.FindStringSubmatch(l); m != nil {
			lines[i] = m[1] + first[2] + m[3]
		}
	}
	return strings.Join(lines, "")
}

// scenesOf are the requests of a file: a conversation is one scene, and so is
// each paragraph of differential.txt, where each line is a request.
func scenesOf(file string) (scenes [][]request, err error) {
	source, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	perParagraph := filepath.Base(file) == "differential.txt"
	c := conversation{}
	var scene []request
	text := ""
	for _, s := range append(strings.Split(string(source), "\n"), "") {
		l, err := c.parseLine(s)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if l.step > 0 {
			break // the clocks run by themselves here
		}
		if l.kind == lineSend {
			text += repeat(l.text)
			if !perParagraph {
				continue
			}
		}
		if text != "" {
			scene = append(scene, request{text: text})
			text = ""
		}
		if n := len(scene); n > 0 && (l.kind == lineClosed || l.kind == lineHalfClose || l.kind == lineConn) {
			scene[n-1].last = true
		}
		if perParagraph && s == "" && len(scene) > 0 {
			scenes, scene = append(scenes, scene), nil
		}
	}
	if n := len(scene); n > 0 {
		scene[n-1].last = true
		scenes = append(scenes, scene)
	}
	return scenes, nil
}

// TestDifferentialRandom compares random requests one by one, each cut at
// random bytes.
func TestDifferentialRandom(t *testing.T) {
	testutil.Heavy(t)
	s := newSeed(t)
	c := newComparison(t)
	failures := 0
	for i := range *streams {
		err := c.withinASecond(t, func() error {
			return c.playRandom(newGenerator(rand.New(rand.NewPCG(s, uint64(i))), i))
		})
		if err != nil {
			t.Errorf("stream %d, %v", i, err)
			if failures++; failures == 10 {
				t.FailNow()
			}
		}
	}
}

// playRandom compares random requests up to the first difference.
func (c *comparison) playRandom(g *generator) error {
	var before []string // the requests since both sides were in the same state for sure
	for n := range 60 {
		r := g.request(len(c.ours.names))
		goOn, err := c.step(r, g.cuts(len(r.text)))
		if err != nil {
			return fmt.Errorf("request %d: %w\n after %s", n, err, strings.Join(before, "\n       "))
		}
		before = append(before, strconv.Quote(shorten(r.text)))
		if !goOn {
			g.otherKeys()
			c.reset()
			before = nil
		}
	}
	return nil
}

// TestDifferentialPipelined compares random streams that are sent at once, cut
// at random bytes. They hold nothing that meets an accepted difference.
func TestDifferentialPipelined(t *testing.T) {
	testutil.Heavy(t)
	s := newSeed(t)
	c := newComparison(t)
	for i := range *streams {
		g := newGenerator(rand.New(rand.NewPCG(s, uint64(i))), i)
		g.alike = true
		var requests []request
		bytes := 0
		for len(requests) < 100 {
			r := g.request(0)
			requests = append(requests, r)
			bytes += len(r.text)
		}
		cuts := g.cuts(bytes)
		err := c.withinASecond(t, func() error {
			a, err := c.ours.stream(requests, cuts)
			if err != nil {
				t.Fatalf("stream %d: ours: %v", i, err)
			}
			b, err := c.theirs.stream(requests, cuts)
			if err != nil {
				t.Fatalf("stream %d: theirs: %v", i, err)
			}
			if !sameAnswer(a, b) {
				return errors.New(firstDifference(requests, a, b))
			}
			return nil
		})
		if err != nil {
			t.Fatalf("stream %d: %v", i, err)
		}
	}
}

// firstDifference shows where two answers to a stream part.
func firstDifference(requests []request, a, b string) string {
	as, bs := strings.SplitAfter(a, "\n"), strings.SplitAfter(b, "\n")
	i := 0
	for i < len(as) && i < len(bs) && sameAnswer(as[i], bs[i]) {
		i++
	}
	tail := func(lines []string) string { return shorten(strings.Join(lines[min(max(i-2, 0), len(lines)):], "")) }
	var sent strings.Builder
	for _, r := range requests {
		fmt.Fprintf(&sent, "        %.100q\n", r.text)
	}
	return fmt.Sprintf("line %d of the answers\n   ours: %q\n theirs: %q\n%s", i, tail(as), tail(bs), sent.String())
}
