package shard

import (
	"testing"
	"time"
)

func TestMoveLimit(t *testing.T) {
	const mib = 1 << 20
	from := &load{survey: survey{bytes: 320 * mib}}
	for name, c := range map[string]struct{ rate, evictable, want int64 }{
		"first move":       {0, 0, 20},
		"slow link":        {1, 0, 20},
		"fast link":        {40, 0, 200},
		"half full target": {40, 160, 120},
		"full target":      {40, 320, 20},
	} {
		co := &coordinator{config: &Config{Wait: 5 * time.Second}}
		co.rates[0], co.rates[1] = 64*mib, float64(c.rate*mib)
		to := &load{Shard: Shard{ID: 1}}
		to.capacity, to.bytes, to.evictable = 320*mib, c.evictable*mib, c.evictable*mib
		if got := co.moveLimit(from, to); got != c.want*mib {
			t.Errorf("%s: %d MiB, want %d", name, got/mib, c.want)
		}
	}
}

func TestRestOfABatchBelongsToItsSession(t *testing.T) {
	sender, receiver := session{id: 7}, session{id: 7}
	first := sender.next(importKind)
	rest := *first
	rest.resumed = true
	if !receiver.continues(first) || receiver.continues(first) || !receiver.continues(&rest) {
		t.Error("a batch must be taken once, and then its rest")
	}
	if other := (session{id: 8, batch: 1}); other.continues(&rest) {
		t.Error("a later move takes the rest")
	}
	if !receiver.continues(sender.next(importKind)) || receiver.continues(&rest) {
		t.Error("the rest must not follow the next batch")
	}
}

func TestLargeBatchesNeedADistantAndFastShard(t *testing.T) {
	for name, c := range map[string]struct {
		latency, took time.Duration
		want          bool
	}{
		"near":    {time.Millisecond, 20 * time.Millisecond, false},
		"distant": {40 * time.Millisecond, 100 * time.Millisecond, true},
		"slow":    {40 * time.Millisecond, time.Second, false},
	} {
		co := &coordinator{config: &Config{Wait: 5 * time.Second}}
		co.latency = c.latency
		if co.wantsLargeBatch(c.took) {
			t.Errorf("%s: a shard with little memory gets large batches", name)
		}
		co.roomy = true
		if co.wantsLargeBatch(c.took) != c.want {
			t.Errorf("%s: want %t", name, c.want)
		}
	}
}
