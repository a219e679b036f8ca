package sim

import (
	"slices"
	"time"

	"weensydb/trace"
)

// Many events share one virtual time, so a time cannot place a fault between two of them.
// A row of the trace can, and the trace up to that row stays as it was.

// expectRow lets a fault wait for its row.
func (w *World) expectRow(number int) {
	if w.recorder == nil { // rows must be counted even if nobody reads them
		w.recorder, w.counting = trace.NewRecorder(trace.Header{}), true
	}
	w.byRow = append(w.byRow, number)
}

// reachRow begins the faults whose row has been recorded. stepping is the node that is in the
// middle of a step, or nil. Only a cut or that node's crash interrupts a step.
func (w *World) reachRow(stepping *node) {
	for len(w.byRow) > 0 && w.failure == nil {
		i := slices.IndexFunc(w.byRow, func(number int) bool {
			f := &w.script[number]
			return f.Row <= len(w.recorder.Events) && (stepping == nil || f.Do == Cut || f.Do == Crash && f.node() == stepping.id)
		})
		if i < 0 {
			return
		}
		number := w.byRow[i]
		w.byRow = slices.Delete(w.byRow, i, i+1)
		w.begin(number)
	}
	if w.counting && len(w.byRow) == 0 {
		w.recorder, w.counting = nil, false
	}
}

// An onset is the point at which a fault began.
type onset struct {
	rows int
	at   time.Duration
}

func (w *World) markOnset(number int) {
	if w.recorder == nil {
		return
	}
	if w.onsets == nil {
		w.onsets = map[int]onset{}
	}
	w.onsets[number] = onset{len(w.recorder.Events), w.now}
}

// Onset reports when the fault with this index in the script began, in the last Replay with a
// recorder: after how many events of the trace, and at what time. ok is false if it never did.
func (w *World) Onset(fault int) (rows int, at time.Duration, ok bool) {
	o, ok := w.onsets[fault]
	return o.rows, o.at, ok
}
