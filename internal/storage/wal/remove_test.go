package wal

import "testing"

func TestWhenRemovalIsGradual(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Log)
		want   bool
	}{
		"beside writes":           {func(*Log) {}, true},
		"without writes":          {func(l *Log) { l.kept.bytes = l.kept.bytesNow }, false},
		"with more log than data": {func(l *Log) { l.kept.bytes += l.kept.newest.Raw }, false},
		"on a full disk":          {func(l *Log) { l.diskFull = true }, false},
		"during Close":            {func(l *Log) { l.closing = true }, false},
	} {
		l := &Log{kept: keeping{newest: SnapshotInfo{Size: 50, Raw: 1000}, bytes: 5100, bytesNow: 5000}}
		c.change(l)
		if got := l.removesGradually(); got != c.want {
			t.Errorf("%s: gradual is %t", name, got)
		}
	}
}
