package store

import "container/list"

// A Wait is somebody who waits until a prepared transaction has ended.
type Wait struct {
	// Ended is called once, with no lock held, when the transaction has ended, or if the wait
	// was given up before.
	Ended func(inVain bool)

	holder *Prepared
	at     *list.Element // in the queue of the holder
	over   bool
}

// Await puts w into the queue of the transaction that holds a key of a request, which ended
// with Held. The request is then executed again. Who comes first is called first.
func (t *Table) Await(w *Wait, holder *Prepared) { t.locks.await(w, holder) }

func (m *lockManager) await(w *Wait, holder *Prepared) {
	m.mu.Lock()
	inVain := w.over
	waits := !inVain && m.ledger.open[holder.Name] == holder
	if waits {
		w.holder, w.at = holder, holder.waiting.PushBack(w)
	}
	w.over = !waits
	m.mu.Unlock()
	if !waits {
		w.Ended(inVain)
	}
}

// GiveUp ends a wait, if it has not ended. It may come before Await.
func (t *Table) GiveUp(w *Wait) { t.locks.giveUp(w) }

func (m *lockManager) giveUp(w *Wait) {
	m.mu.Lock()
	waited := w.at != nil
	if waited {
		w.holder.waiting.Remove(w.at)
		w.at = nil
	}
	w.over = true
	m.mu.Unlock()
	if waited {
		w.Ended(true)
	}
}
