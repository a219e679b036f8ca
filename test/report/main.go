// Report reads the output of "go test -json" and prints a line per package and the
// output of failed tests. It ends with a "FAILED:" line per failure, which names the
// running tests even if the process crashed or timed out.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

func main() {
	if !report(os.Stdin, os.Stdout) {
		os.Exit(1)
	}
}

// event is a line of input; see "go doc cmd/test2json".
type event struct {
	Action, Package, Test, Output, FailedBuild string
	Elapsed                                    float64
}

// test is a test that has not ended, or a package's output outside of tests.
type test struct {
	output strings.Builder
	paused bool // in t.Parallel
}

type reporter struct {
	out             io.Writer
	running         map[string]map[string]*test // by package and name
	failures        []string
	passed, skipped int
}

// report returns whether there was no failure.
func report(in io.Reader, out io.Writer) bool {
	r := reporter{out: out, running: map[string]map[string]*test{}}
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
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", r.passed, len(r.failures), r.skipped)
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
	case e.Action == "skip":
		r.skipped++
		delete(tests, e.Test)
	case e.Action == "fail":
		r.fail(t, e.Package+" "+e.Test)
		delete(tests, e.Test)
	}
}

func (r *reporter) fail(t *test, name string) {
	fmt.Fprint(r.out, t.output.String())
	r.failures = append(r.failures, name)
}

func (r *reporter) failPackage(e event, tests map[string]*test) {
	for _, name := range slices.Sorted(maps.Keys(tests))[1:] {
		if t := tests[name]; t.paused {
			fmt.Fprint(r.out, t.output.String())
		} else {
			r.fail(t, e.Package+" "+name+" (running when the process crashed or timed out)")
		}
	}
	switch named := func(s string) bool { return strings.HasPrefix(s, e.Package+" ") }; {
	case e.FailedBuild != "":
		r.fail(tests[""], e.Package+" (build failed)")
	case !slices.ContainsFunc(r.failures, named):
		r.fail(tests[""], e.Package+" (outside of any test: init, TestMain or a leak check)")
	default:
		fmt.Fprint(r.out, tests[""].output.String())
	}
}
