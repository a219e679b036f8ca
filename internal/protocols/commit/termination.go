package commit

import (
	"slices"
	"time"

	"weensydb/machine"
)

// ask sends Inquire to the coordinator and the other workers. If the previous inquiry has timed
// out without a decision, the worker is blocked.
func (w *Worker) ask(now time.Duration) machine.Effects {
	var e machine.Effects
	if w.now.Asked {
		e.Notify = w.block(now)
	}
	w.now.Asked, w.now.Unsure = true, nil
	e.Send = to(append([]machine.NodeID{w.now.Coordinator}, w.now.Peers...), Inquire, nil)
	e.Timers = wait(w.patience)
	return e
}

// doubt records that another worker is also in READY. If all of them are, only the coordinator
// can know the decision, and this worker is blocked.
func (w *Worker) doubt(peer machine.NodeID, now time.Duration) machine.Effects {
	if slices.Contains(w.now.Peers, peer) && !slices.Contains(w.now.Unsure, peer) {
		w.now.Unsure = append(slices.Clone(w.now.Unsure), peer)
	}
	if len(w.now.Unsure) < len(w.now.Peers) {
		return machine.Effects{}
	}
	return machine.Effects{Notify: w.block(now)}
}

// block reports, once, that the worker can only wait. It keeps its locks meanwhile.
func (w *Worker) block(now time.Duration) []any {
	if w.now.Blocked {
		return nil
	}
	w.now.Blocked, w.now.Since = true, now
	return []any{Blocked{Locks: w.now.Locks}}
}
