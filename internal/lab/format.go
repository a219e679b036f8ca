package lab

import (
	"io"
	"path"
	"slices"

	"weensydb/internal/lab/models/network/capture"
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
	{"html", ".html", "a browser", trace.WriteHTML},
	{"shiviz", ".log", "https://bestchai.bitbucket.io/shiviz/", trace.WriteShiViz},
	{"perfetto", ".json", "https://ui.perfetto.dev", trace.WritePerfetto},
	{"mermaid", ".mmd", "https://mermaid.live", trace.WriteMermaid},
	{"ndjson", ".ndjson", "programs", trace.Write},
	{"pcap", ".pcap", "Wireshark or tcpdump", capture.Write},
}

// ErrNoFrames is the error of the format pcap for a run without Ethernet frames. Only the
// network scenarios have them.
var ErrNoFrames = capture.ErrNoFrames

// FormatOf returns the format with this name; or, if that is empty, the one that a
// file's name suggests, which is text if it says nothing.
func FormatOf(name, file string) Format {
	i := slices.IndexFunc(Formats, func(f Format) bool { return f.Name == name || name == "" && f.Extension == path.Ext(file) })
	return Formats[max(i, 0)]
}
