package counters

import (
	"fmt"
	"testing"
	"time"
)

func TestHotKeysSketch(t *testing.T) {
	var h HotKeys
	for i := range 100_000 { // 5%, 1% and unique keys
		key := fmt.Sprint("cold", i)
		if i%20 == 0 {
			key = "hot"
		} else if i%100 == 1 {
			key = "warm"
		}
		h.Add([]byte(key), time.Second)
	}
	keys, covered, _ := h.Top(hotWindow + time.Second)
	if len(keys) != 2 || string(keys[0].Key) != "hot" || string(keys[1].Key) != "warm" || covered != hotWindow+time.Second {
		t.Fatalf("got %v in %v", keys, covered)
	}
	if hot, warm := keys[0].Samples, keys[1].Samples; hot > 5000 || hot < 4500 || warm > 1000 || warm < 800 {
		t.Errorf("counted %d of 5000 and %d of 1000", hot, warm)
	}
	for range hotMinSamples {
		h.Add([]byte("new"), 2*hotWindow)
	}
	if keys, covered, _ := h.Top(2 * hotWindow); len(keys) != 1 || string(keys[0].Key) != "new" || covered != hotWindow {
		t.Errorf("two windows later: %v in %v", keys, covered)
	}
	if keys, _, _ := h.Top(100 * hotWindow); len(keys) != 0 {
		t.Errorf("much later: %v", keys)
	}
}

func TestHotKeysOfTheCurrentWindow(t *testing.T) {
	var h HotKeys
	for _, now := range []time.Duration{0, 0, hotWindow, hotWindow, hotWindow} {
		h.Add([]byte("k"), now)
	}
	if keys, _, window := h.Top(hotWindow); window != 1 || keys[0].Samples != 5 || keys[0].Recent != 3 {
		t.Errorf("got %v in window %d", keys, window)
	}
	if keys, _, window := h.Top(2 * hotWindow); window != 2 || keys[0].Samples != 3 || keys[0].Recent != 0 {
		t.Errorf("got %v in window %d", keys, window)
	}
}
