package trace_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"weensydb/trace"
)

// checkShiViz reads a log as ShiViz reads a file: by the expression on its first line,
// without the space around the rest, and the second line is for logs of several runs.
// The clocks of a host count its events from 1, forget nothing, and name only events
// that there are.
func checkShiViz(log string, events int) error {
	lines := strings.SplitN(log, "\n", 3)
	if len(lines) < 3 || lines[1] != "" {
		return errors.New("the second line is not empty")
	}
	parser, err := regexp.Compile(lines[0])
	if err != nil {
		return err
	}
	last := map[string]map[string]int{}
	matches := parser.FindAllStringSubmatch(strings.TrimSpace(lines[2]), -1)
	for _, match := range matches {
		host, clock := match[parser.SubexpIndex("host")], map[string]int{}
		if err := json.Unmarshal([]byte(match[parser.SubexpIndex("clock")]), &clock); err != nil {
			return err
		}
		if clock[host] != last[host][host]+1 {
			return fmt.Errorf("%s: event %d comes after %d", host, clock[host], last[host][host])
		}
		for other, n := range last[host] {
			if clock[other] < n {
				return fmt.Errorf("%s: event %d has forgotten %s", host, clock[host], other)
			}
		}
		last[host] = clock
		for other, n := range clock {
			if n > last[other][other] {
				return fmt.Errorf("%s: event %d knows of event %d of %s", host, clock[host], n, other)
			}
		}
	}
	if len(matches) != events {
		return fmt.Errorf("%d events, not %d", len(matches), events)
	}
	return nil
}

// visible returns how many events of a run ShiViz shows: a loss is told at the sending.
func visible(run trace.Trace) (count int) {
	for _, e := range run.Events {
		if e.Kind != trace.Lose {
			count++
		}
	}
	return count
}

func TestShiViz(t *testing.T) {
	odd := newStory("Odd names", "", "a b", `"`, "world")
	odd.receive(ms, odd.send("a b", `"`, "two\nlines"), nil)
	odd.at(ms, "", trace.Violation, "", nil)
	for _, run := range []trace.Trace{sample(), long(10), odd.Trace} {
		if err := checkShiViz(written(t, "shiviz", run), visible(run)); err != nil {
			t.Errorf("%s: %v", run.Title, err)
		}
	}
	log := written(t, "shiviz", sample())
	for name, broken := range map[string]string{
		"an event is missing":  strings.Replace(log, "1 {\"1\":2}\ncommand: lock\n", "", 1),
		"a clock runs ahead":   strings.Replace(log, `2 {"1":3,"2":2}`, `2 {"1":9,"2":2}`, 1),
		"an event is no event": strings.Replace(log, "1 {", "1  {", 1),
		"a clock goes back":    strings.Replace(log, `2 {"1":4,"2":7,"3":5}`, `2 {"1":2,"2":7,"3":5}`, 1),
	} {
		if broken == log || checkShiViz(broken, visible(sample())) == nil {
			t.Errorf("%s: nobody sees it", name)
		}
	}
}
