package migrate

import (
	"testing"
	"time"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

func TestDelayKeepsItsDateWithinItsLength(t *testing.T) {
	m := movedMessage{until: 5000, ttl: 1000}
	for now, want := range map[int64]time.Duration{1: time.Second, 4600: 400 * time.Millisecond, 5000: 0, 9000: 0} {
		if got := m.delay(now); got != want {
			t.Errorf("at %d the delay is %v, want %v", now, got, want)
		}
	}
}

func TestBacklogKeepsBodiesOutOfMemory(t *testing.T) {
	const count, maxPerMessage = 100_000, 32
	before := testutil.LiveHeap()
	b, err := newBacklog()
	testutil.Must(t, err)
	defer b.close()
	for n := range uint64(count) {
		testutil.Must(t, b.add(count-n, &lock.Effect{Names: []string{"box"}, Body: make([]byte, 100), TTL: int64(count - n)}))
	}
	testutil.Must(t, b.sort())
	if used := testutil.LiveHeap() - before; used > count*maxPerMessage {
		t.Errorf("%d messages take %d bytes", count, used)
	}
	batch, err := b.read(b.boxes["box"], 250)
	if err != nil || len(batch) != 2 || batch[0].ttl != 1 || batch[1].ttl != 2 {
		t.Errorf("the first batch is %v, %v", batch, err)
	}
}
