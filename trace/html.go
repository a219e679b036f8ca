package trace

import (
	"fmt"
	"io"
	"strings"

	"weensydb/internal/protocols/viewer"
)

// WriteHTML writes a trace as a page in which one can step through it, forwards
// and back. The page is one file, and asks no network for anything: its policy
// allows no script and no style but its own. The trace is in it as Write writes it.
// A run whose last event is Blocked is shown as a liveness violation.
func WriteHTML(w io.Writer, t Trace) error {
	var text strings.Builder
	if err := Write(&text, t); err != nil {
		return err
	}
	subtitle := fmt.Sprintf("seed %d", t.Seed)
	if t.Expected != "" {
		subtitle += " · expected to violate: " + t.Expected
	}
	return viewer.Page{Title: t.Title, Subtitle: subtitle, Faults: t.Script, Trace: text.String()}.Write(w)
}
