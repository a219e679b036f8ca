package wal

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"
)

// TestDiscardedTailIsKept damages an acknowledged batch, which looks like a torn write.
func TestDiscardedTailIsKept(t *testing.T) {
	s := newSample(t, false)
	name, at := segmentName(1), s.batches[2]
	damaged := flip(int(at) + batchHeaderSize + 9)(s.disk.Content(name))
	s.disk.SetContent(name, damaged)
	var log bytes.Buffer
	o := s.options(new([]Record))
	o.Logger = slog.New(slog.NewTextHandler(&log, nil))

	s.disk.SetCapacity(s.disk.Used())
	l := open(t, o)
	if _, v := l.Reserve(1, 0); v != Full || !bytes.Equal(s.disk.Content(name), damaged) {
		t.Errorf("without space for the copy: verdict %v, or the segment has changed", v)
	}
	s.disk.SetCapacity(0)
	noError(t, l.postponed())

	d := s.disk.Crash()
	names, err := d.List()
	noError(t, err)
	i := slices.IndexFunc(names, func(n string) bool { return strings.HasSuffix(n, ".discarded") })
	if i < 0 || !bytes.Equal(d.Content(names[i]), bytes.TrimRight(damaged[at:], "\x00")) || !isBlank(d.Content(name)[at:]) {
		t.Fatalf("the tail was not moved to one of %q", names)
	}
	if text := log.String(); !strings.Contains(text, names[i]) || !strings.Contains(text, "acknowledged writes are lost") {
		t.Errorf("the warning lacks the copy or the risk:\n%s", text)
	}
}
