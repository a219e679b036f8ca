package server

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSharedConnectionGathers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFakeRouter()
		s := r.connect(t).resume()
		step := func(requests int) {
			in := strings.Repeat(setA, requests)
			s.Received(copy(s.Room(), in))
			s.Step()
			s.Sent(len(s.Output()))
		}
		// Two groups of callers alternate: each sends while the window of the other is in flight.
		step(1)
		for size := range minEvidence {
			w := r.take(t, 1+size%2)
			step(2 - size%2)
			r.answer(w, w.Count)
			step(0)
		}
		wantNoWindow(t, r)
		step(1)
		r.answer(r.take(t, 3), 3)
		step(0)

		// From then on it waits for all three, but only briefly.
		step(1)
		step(1)
		wantNoWindow(t, r)
		step(1)
		r.answer(r.take(t, 3), 3)
		step(0)
		step(1)
		wantNoWindow(t, r)
		time.Sleep(2 * maxGather)
		step(0)
		r.answer(r.take(t, 1), 1)
		step(0)

		// A single caller is not delayed.
		for range 2 * maxEvidence {
			step(1)
			r.answer(r.take(t, 1), 1)
			step(0)
		}
	})
}
