package lab

import (
	"io"
	"path"
	"slices"
	"strings"

	"weensydb/internal/lab/models/network/capture"
	"weensydb/internal/lab/readable"
	"weensydb/trace"
)

// Format is a way to write a trace.
type Format struct {
	Name, Extension string
	For             string // what opens it
	Write           func(io.Writer, trace.Trace) error
}

// Formats are all that there are.
var Formats = []Format{
	{"text", ".txt", "people", trace.WriteText},
	{"html", ".html", "a browser", writeHTML},
	{"shiviz", ".log", "https://bestchai.bitbucket.io/shiviz/", trace.WriteShiViz},
	{"perfetto", ".json", "https://ui.perfetto.dev", trace.WritePerfetto},
	{"mermaid", ".mmd", "https://mermaid.live", trace.WriteMermaid},
	{"ndjson", ".ndjson", "programs", trace.Write},
	{"pcap", ".pcap", "Wireshark or tcpdump", capture.Write},
}

// ErrNoFrames is the error of the format pcap for a run without Ethernet frames. Only the
// network scenarios have them.
var ErrNoFrames = capture.ErrNoFrames

// writeHTML marks a liveness violation as such: the page shows it as blocked, not red.
func writeHTML(w io.Writer, t trace.Trace) error {
	if last := len(t.Events) - 1; last >= 0 && t.Events[last].Kind == trace.Violation {
		verdict := readable.WithoutCode(t.Events[last].Text)
		violates := func(name string) bool { return strings.HasPrefix(verdict, readable.WithoutCode(name)+": ") }
		if slices.ContainsFunc(liveness, violates) {
			t.Events = slices.Clone(t.Events)
			t.Events[last].Kind = trace.Blocked
		}
	}
	return trace.WriteHTML(w, t)
}

// FormatOf returns the format with this name; or, if that is empty, the one that a
// file's name suggests, which is text if it says nothing.
func FormatOf(name, file string) Format {
	i := slices.IndexFunc(Formats, func(f Format) bool { return f.Name == name || name == "" && f.Extension == path.Ext(file) })
	return Formats[max(i, 0)]
}
