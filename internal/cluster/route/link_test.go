package route

import "testing"

func TestBacklogDoesNotDrift(t *testing.T) {
	l := newLink(nil)
	check := func() (queued int) {
		t.Helper()
		for _, frames := range l.small {
			queued += len(frames)
		}
		for _, m := range l.large {
			queued += len(m.head) + len(m.body)
		}
		if got := l.Backlog(); got != queued {
			t.Fatalf("Backlog is %d with %d bytes queued", got, queued)
		}
		return queued
	}
	small := make([]byte, 8)
	for range frameSize / 4 {
		l.Send(small, small)
	}
	l.Send(small, make([]byte, frameSize))
	l.Send(small, make([]byte, 8*frameSize))
	l.Urgent(small)
	for check() > 0 {
		l.next(nil)
	}
}
