package sim

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/base/quantity"
	"weensydb/machine"
)

// forms are the faults that a Script can have. What is in capitals stands for
// something, what is in brackets can be left out.
var forms = []string{
	"lose LINK KIND COUNT",
	"delay LINK KIND COUNT by LENGTH",
	"repeat LINK KIND COUNT by LENGTH",
	"crash NODE at MOMENT [for LENGTH]",
	"crash NODE after EFFECT COUNT [for LENGTH]",
	"crash NODE after send KIND COUNT [for LENGTH]",
	"crash NODE after row ROW [for LENGTH]",
	"pause NODE at MOMENT [for LENGTH]",
	"pause NODE after row ROW [for LENGTH]",
	"cut LINKS at MOMENT [for LENGTH]",
	"cut LINKS after row ROW [for LENGTH]",
	"clog LINKS at MOMENT [for LENGTH]",
	"lie NODE at MOMENT [for LENGTH]",
	"drift NODE by PERCENT",
}

// Limits of a Script, so that a bad one is refused before it costs anything.
const (
	maxFaults   = 10_000
	maxLine     = 1024 // bytes
	maxCount    = 1 << 30
	maxDuration = 24 * time.Hour
	maxDrift    = 90 // percent: a clock that stands or runs back is none
)

// Parse reads a Script for this scenario: a fault on each line, or several with
// semicolons between. What follows a # is for people. An error names the line and
// what is wrong with it.
func (s *Scenario) Parse(text string) (Script, error) {
	var script Script
	line := 0
	for one := range strings.SplitSeq(text, "\n") {
		line++
		if len(one) > maxLine {
			return nil, fmt.Errorf("line %d is longer than %d bytes", line, maxLine)
		}
		one, _, _ = strings.Cut(strings.TrimPrefix(one, "\uFEFF"), "#")
		for part := range strings.SplitSeq(one, ";") {
			words := strings.Fields(part)
			if len(words) == 0 {
				continue
			}
			if len(script) == maxFaults {
				return nil, fmt.Errorf("line %d: more than %d faults", line, maxFaults)
			}
			f, err := s.parse(words)
			if err != nil {
				return nil, fmt.Errorf("line %d: %s: %w", line, strings.Join(words, " "), err)
			}
			script = append(script, f)
		}
	}
	return script, nil
}

// parse reads one fault. If no form fits, the error is of the one that fits longest.
func (s *Scenario) parse(words []string) (Fault, error) {
	furthest, reason := 0, errors.New("unknown fault: expected lose, delay, repeat, crash, pause, cut, clog, lie or drift")
	for _, form := range forms {
		f, fits, err := s.match(strings.Fields(form), words)
		if err == nil {
			return f, nil
		}
		if fits > furthest {
			furthest, reason = fits, fmt.Errorf("%w (%s)", err, form)
		}
	}
	return Fault{}, reason
}

// match returns the fault, or how many words fit the form and what is wrong with
// the next.
func (s *Scenario) match(form, words []string) (f Fault, fits int, err error) {
	f.Do = Verb(form[0])
	for i, want := range form {
		name := strings.Trim(want, "[]")
		switch {
		case i == len(words) && strings.HasPrefix(want, "["):
			return f, i, nil
		case i == len(words):
			return f, i, fmt.Errorf("%s is missing", name)
		case name == strings.ToUpper(name):
			err = s.fill(&f, name, words[i])
		case name != words[i]:
			err = fmt.Errorf("found %q, expected %q", words[i], name)
		}
		if err != nil {
			return f, i, err
		}
	}
	if len(words) > len(form) {
		err = fmt.Errorf("unexpected %q", words[len(form)])
	}
	return f, len(form), err
}

// fill puts a word in its place.
func (s *Scenario) fill(f *Fault, name, word string) (err error) {
	switch name {
	case "NODE":
		f.From = word
		return s.known(word, false)
	case "LINK", "LINKS":
		arrow := "->"
		if f.Both = name == "LINKS" && strings.Contains(word, "<->"); f.Both {
			arrow = "<->"
		}
		f.From, f.To, _ = strings.Cut(word, arrow)
		if err := s.known(f.From, name == "LINKS"); err != nil {
			return err
		}
		return s.known(f.To, name == "LINKS")
	case "KIND":
		if f.What = word; f.Do == Crash {
			f.What = "send " + word
		}
	case "EFFECT":
		f.What = word
		if word != stepName && !slices.Contains(effectNames[:], word) {
			return fmt.Errorf("%q is not one of %s, %s", word, stepName, strings.Join(effectNames[onPersist:], ", "))
		}
	case "COUNT":
		f.Count, err = parseCount(word)
	case "ROW":
		f.Row, err = parseCount(word)
	case "MOMENT":
		f.At, err = parseTime(word)
	case "LENGTH":
		f.For, err = parseTime(word)
		if err == nil && f.For == 0 && f.Do != Delay && f.Do != Repeat { // 0 is how a Fault says for ever
			err = fmt.Errorf("%q is not a positive duration; omit it for a permanent fault", word)
		}
	case "PERCENT":
		number, ok := strings.CutSuffix(word, "%")
		drift, err := strconv.ParseFloat(number, 64)
		if !ok || err != nil || !(math.Abs(drift) <= maxDrift) { // it may be no number
			return fmt.Errorf("%q is not a percentage from -%d%% to %d%%", word, maxDrift, maxDrift)
		}
		f.Drift = drift
	}
	return err
}

func parseCount(word string) (int, error) {
	n, err := strconv.ParseUint(word, 10, 64)
	if err != nil || n == 0 || n > maxCount {
		return 0, fmt.Errorf("%q is not a number from 1 to %d", word, maxCount)
	}
	return int(n), nil
}

func parseTime(word string) (time.Duration, error) {
	d, err := quantity.Duration(word)
	if err != nil || d < 0 || d > maxDuration {
		return 0, fmt.Errorf("%q is not a duration from 0 to 24h, such as 5ms", word)
	}
	return d, nil
}

// known wants the name of a node; or of several, or a * for all.
func (s *Scenario) known(names string, several bool) error {
	if several && names == "*" {
		return nil
	}
	for name := range strings.SplitSeq(names, ",") {
		if !slices.Contains(s.Nodes, machine.NodeID(name)) {
			return fmt.Errorf("unknown node %q: the nodes are %v", name, s.Nodes)
		}
		if !several && name != names {
			return fmt.Errorf("%q is more than one node", names)
		}
	}
	return nil
}
