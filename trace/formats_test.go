package trace_test

import (
	"bytes"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/protocols/clock"
	"weensydb/trace"
)

// formats has what writes a trace, by the name of the format.
var formats = map[string]func(io.Writer, trace.Trace) error{
	"html":     trace.WriteHTML,
	"mermaid":  trace.WriteMermaid,
	"ndjson":   trace.Write,
	"perfetto": trace.WritePerfetto,
	"shiviz":   trace.WriteShiViz,
	"text":     trace.WriteText,
}

var update = flag.Bool("update", false, "write the sample's formats into testdata")

// written returns a trace in a format.
func written(t testing.TB, format string, run trace.Trace) string {
	t.Helper()
	var b bytes.Buffer
	if err := formats[format](&b, run); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// TestGolden compares the formats with those under testdata, but for the page, in
// which TestPage looks.
func TestGolden(t *testing.T) {
	for format := range formats {
		if format == "html" {
			continue
		}
		file := filepath.Join("testdata", "sample."+format)
		got := written(t, format, sample())
		if *update {
			if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if got != string(want) {
			t.Errorf("%s is other than %s; -update writes it\n%s", format, file, got)
		}
	}
}

// TestCheck wants each format to refuse a trace that is none.
func TestCheck(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(*trace.Trace)
		fault string
	}{
		"sound":                {func(*trace.Trace) {}, ""},
		"version":              {func(r *trace.Trace) { r.Version = 2 }, "version 2"},
		"no nodes":             {func(r *trace.Trace) { r.Nodes = nil }, "0 nodes"},
		"a node twice":         {func(r *trace.Trace) { r.Nodes[1] = "1" }, "duplicate"},
		"a gap":                {func(r *trace.Trace) { r.Events[6].Seq++ }, "event 7: unexpected sequence number 8"},
		"time":                 {func(r *trace.Trace) { r.Events[20].Time = 0 }, "event 21: time 0s is before"},
		"a stranger":           {func(r *trace.Trace) { r.Events[0].Node = "4" }, `event 1: unknown node "4"`},
		"no kind":              {func(r *trace.Trace) { r.Events[0].Kind = "" }, "event 1: missing event kind"},
		"no message":           {func(r *trace.Trace) { r.Events[4].Message = nil }, "event 5: event kind send does not match"},
		"its sender":           {func(r *trace.Trace) { r.Events[4].Message = &trace.Message{To: "1"} }, `event 5: unknown node in a message from "" to "1"`},
		"a long vector":        {func(r *trace.Trace) { r.Events[4].Vector = make([]uint64, 4) }, "event 5: vector clock [0 0 0 0] cannot follow [2]"},
		"no vector":            {func(r *trace.Trace) { r.Events[4].Vector = nil }, "event 5: vector clock [] cannot follow [2]"},
		"a vector that stands": {func(r *trace.Trace) { r.Events[4].Vector = r.Events[3].Vector }, "event 5: vector clock [2] cannot follow [2]"},
		"a prophet":            {func(r *trace.Trace) { r.Events[4].Vector = clock.Vector{3, 2} }, "event 5: vector clock [3 2] cannot follow [2]"},
		"an oblivious node":    {func(r *trace.Trace) { r.Events[16].Vector = clock.Vector{6} }, "event 17: vector clock [6] cannot follow [5 0 3]"},
		"a vector of nobody":   {func(r *trace.Trace) { r.Events[21].Vector = clock.Vector{1} }, "event 22: vector clock without a node"},
	} {
		run := sample()
		c.spoil(&run)
		for format, write := range formats {
			err := write(new(bytes.Buffer), run)
			if (err == nil) != (c.fault == "") || err != nil && !strings.Contains(err.Error(), c.fault) {
				t.Errorf("%s as %s: error %v, want %q", name, format, err, c.fault)
			}
		}
	}
}
