// Report reads the output of "go test -json" and prints a line per package and the
// output of failed tests. It ends with a "FAILED:" line per failure, which names the
// running tests even if the process crashed or timed out. The lines below it repeat the
// cause, because a CI service may keep only the end of the output.
//
// A test that skips because of a declaration, such as testutil.Heavy, is only counted.
// Every other skipped test gets a "SKIPPED:" line. The argument names a file of regular
// expressions, and a skip whose line matches none of them is a failure.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: go test -json | report ALLOWED-SKIPS")
	}
	list, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	if !report(os.Stdin, os.Stdout, string(list)) {
		os.Exit(1)
	}
}

// event is a line of input; see "go doc cmd/test2json".
type event struct {
	Action, Package, Test, Output, FailedBuild string
	Key, Value                                 string // of an attribute
	Elapsed                                    float64
}

// test is a test that has not ended, or a package's output outside of tests.
type test struct {
	output   strings.Builder
	paused   bool // in t.Parallel
	declared bool // it is about to skip because of a declaration
}

type reporter struct {
	out             io.Writer
	running         map[string]map[string]*test // by package and name
	allowed         []*regexp.Regexp
	skips, failures []string
	passed          int
	declared        int // skips
}

// report returns whether there was no failure.
func report(in io.Reader, out io.Writer, allowedSkips string) bool {
	r := reporter{out: out, running: map[string]map[string]*test{}}
	for line := range strings.Lines(allowedSkips) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			r.allowed = append(r.allowed, regexp.MustCompile("^(?:"+line+")"))
		}
	}
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var e event
		switch err := json.Unmarshal(lines.Bytes(), &e); {
		case err != nil:
			fmt.Fprintln(out, lines.Text())
		case e.Package == "": // from the compiler
			fmt.Fprint(out, e.Output)
		default:
			r.handle(e)
		}
	}
	if err := lines.Err(); err != nil {
		r.failures = append(r.failures, "reading test output: "+err.Error())
	}
	for _, skip := range r.skips {
		fmt.Fprintln(out, "SKIPPED:", skip)
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped, %d declared for other steps\n",
		r.passed, len(r.failures), len(r.skips), r.declared)
	for _, failure := range r.failures {
		fmt.Fprintln(out, "FAILED:", failure)
	}
	return len(r.failures) == 0
}

func (r *reporter) handle(e event) {
	if r.running[e.Package] == nil {
		r.running[e.Package] = map[string]*test{"": {}}
	}
	tests := r.running[e.Package]
	if e.Action == "run" {
		tests[e.Test] = &test{}
	}
	t := tests[e.Test]
	if t == nil { // output after the end of a test
		t = tests[""]
	}
	t.output.WriteString(e.Output)
	switch {
	case e.Action == "pause" || e.Action == "cont":
		t.paused = e.Action == "pause"
	case e.Test == "" && e.Action == "pass":
		fmt.Fprintf(r.out, "ok  \t%s\t%.3fs\n", e.Package, e.Elapsed)
	case e.Test == "" && e.Action == "fail":
		r.failPackage(e, tests)
	case e.Test == "":
	case e.Action == "pass":
		r.passed++
		delete(tests, e.Test)
	case e.Action == "attr" && e.Key == "skip" && e.Value == "declared":
		t.declared = true
	case e.Action == "skip" && t.declared:
		r.declared++
		delete(tests, e.Test)
	case e.Action == "skip":
		r.skip(t, e.Package+" "+e.Test)
		delete(tests, e.Test)
	case e.Action == "fail":
		r.fail(t, e.Package+" "+e.Test)
		delete(tests, e.Test)
	}
}

// logLine matches a message of a test. The last one is the reason for a skip.
var logLine = regexp.MustCompile(`(?m)^\s+\S+\.go:\d+: (.*)$`)

func (r *reporter) skip(t *test, name string) {
	line := name + ":"
	if logged := logLine.FindAllStringSubmatch(t.output.String(), -1); logged != nil {
		line += " " + logged[len(logged)-1][1]
	}
	r.skips = append(r.skips, line)
	if !slices.ContainsFunc(r.allowed, func(allowed *regexp.Regexp) bool { return allowed.MatchString(line) }) {
		r.failures = append(r.failures, line+" (this skip is not allowed)")
	}
}

func (r *reporter) fail(t *test, name string) {
	fmt.Fprint(r.out, t.output.String())
	r.failures = append(r.failures, name+cause(t.output.String()))
}

// crash matches the first lines of a report of the runtime or the race detector. The latter is
// indented if a test quotes it from another process.
var crash = regexp.MustCompile(`(?m)^(panic: |fatal error: |signal: |SIG[A-Z]+: | *WARNING: DATA RACE).*(\n.*){0,10}`)

// cause returns the beginning of a crash report, or else a test's first and last messages, as indented lines.
func cause(output string) (text string) {
	lines := logLine.FindAllString(output, -1)
	if len(lines) > 3 { // the last ones may only be the logs of servers
		lines = slices.Concat(lines[:1], lines[len(lines)-3:])
	}
	if report := crash.FindString(output); report != "" {
		lines = strings.Split(report, "\n")
	}
	for _, line := range lines {
		if line = strings.TrimSpace(line); line != "" {
			text += fmt.Sprintf("\n    %.200s", line)
		}
	}
	return text
}

func (r *reporter) failPackage(e event, tests map[string]*test) {
	for _, name := range slices.Sorted(maps.Keys(tests))[1:] {
		if t := tests[name]; t.paused && !crash.MatchString(t.output.String()) {
			fmt.Fprint(r.out, t.output.String())
		} else {
			r.fail(t, e.Package+" "+name+" (running when the process crashed or timed out)")
		}
	}
	switch named := func(s string) bool { return strings.HasPrefix(s, e.Package+" ") }; {
	case e.FailedBuild != "":
		r.fail(tests[""], e.Package+" (build failed)")
	case !slices.ContainsFunc(r.failures, named), crash.MatchString(tests[""].output.String()):
		r.fail(tests[""], e.Package+" (outside of any test: init, TestMain or a leak check)")
	default:
		fmt.Fprint(r.out, tests[""].output.String())
	}
}
