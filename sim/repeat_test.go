package sim

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"runtime"
	"testing"

	"weensydb/trace"
)

// knownRuns is a hash of what happens in some runs. It changes with what sim does,
// and with nothing else: neither processor nor number of them, nor the race detector.
const knownRuns = "37be9870a2c0a84e76420134f45a2d7de137a626bbd07c83e24bc2f4fa23a484"

// TestRepeats: a seed is a run, everywhere and for ever.
func TestRepeats(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, procs := range []int{1, 2} {
		runtime.GOMAXPROCS(procs)
		if got := hashRuns(t); got != knownRuns {
			t.Errorf("with %d processors the runs hash to %s", procs, got)
		}
	}
}

func hashRuns(t *testing.T) string {
	sum := sha256.New()
	s := counting(credulous, everything)
	for seed := range uint64(50) {
		w := NewWorld(s)
		f := w.Run(seed)
		events, again := s.Trace(seed, w.script)
		if (f == nil) != (again == nil) || f != nil && f.Error() != again.Error() {
			t.Errorf("seed %d gives %v, and its script %v", seed, f, again)
		}
		for _, e := range events.Events {
			fmt.Fprintln(sum, e.Time, e.Node, e.Kind, e.Text, stateText(t, e))
			if e.Message != nil {
				fmt.Fprintln(sum, *e.Message)
			}
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

func stateText(t *testing.T, e trace.Event) string {
	text, err := json.Marshal(e.State)
	if err != nil {
		t.Error(err)
	}
	return string(text)
}
