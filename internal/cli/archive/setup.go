package archive

import (
	"fmt"
	"io"

	"github.com/docker/go-units"

	"weensydb/internal/archive"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/base/textio"
)

// A setup is what a new server or cluster needs for the newest base of a database.
type setup struct {
	archive.Setup // zero if the archiver was 0.5.0
	base          archive.Base
	end           logstream.Cursor // of the last header
}

// add takes the next header.
func (s *setup) add(h *archive.Header) {
	s.end = logstream.Cursor{Position: h.Through, Proof: h.Proof}
	if h.Base != s.base && h.Base != (archive.Base{}) {
		s.Setup, s.base = h.Setup, h.Base
	}
}

func (s *setup) print(out io.Writer) {
	if s.base == (archive.Base{}) {
		return
	}
	shards := "no shards"
	if n := s.end.Shards(); n > 0 {
		shards = textio.Plural(int64(n), "shard", "shards")
	}
	size := units.BytesSize(float64(s.base.Size)) + " as a backup"
	if s.Memory > 0 {
		size = units.BytesSize(float64(s.Memory)) + " in memory"
	}
	fmt.Fprintf(out, "  last base: %s, %s, %s\n", shards, textio.Plural(s.base.Items, "item", "items"), size)
	if s.Settings != "" {
		fmt.Fprintf(out, "  settings of each node: %s\n", textio.Line(s.Settings))
	}
}
