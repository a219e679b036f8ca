//go:build integration

package simulated

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	longExtension = 8 * time.Second // outlasts a failover and the first lease
	fewJobs       = 4               // fewer than workers, so that those compete
)

// jobs is a workload whose holders extend leases and give messages back. It checks that no message has
// two holders at a time, and mail checks that none is lost.
type jobs struct {
	*load

	mu    sync.Mutex        // guards holds
	holds map[string][]hold // that have ended, by body
}

// A hold is the time for which the replies have assured a worker that a message was its own.
type hold struct{ from, until time.Duration }

func (w *jobs) use(u user, rng *rand.Rand) error {
	call := w.now()
	m, err := u.take()
	if err != nil {
		return err
	}
	if m == nil {
		return w.refill(u)
	}
	if err := w.mail.update(m.body, func(l *letter) error { return l.deliver(m.body, call) }); err != nil {
		return err
	}
	h := hold{w.now(), call + messageLease}
	defer func() { w.record(m.body, h) }()
	for range rng.IntN(4) {
		length := pick(rng, time.Millisecond, messageLease, longExtension, longExtension)
		w.report("holder", "extend", w.extend(m, &h, length))
		time.Sleep(upTo(rng, 4*time.Second)) // often beyond the lease
	}
	return w.end(m, &h, rng)
}

func (w *jobs) refill(u user) error {
	queued := 0
	w.mail.mu.Lock()
	for _, l := range w.mail.letters {
		if l.sent == answered && l.consumed == 0 && !l.maybeAcked {
			queued++
		}
	}
	w.mail.mu.Unlock()
	if queued >= fewJobs {
		return nil
	}
	return w.mail.send(u)
}

func (w *jobs) extend(m *message, h *hold, length time.Duration) error {
	call := w.now()
	current, err := m.lease(length)
	switch {
	case err != nil:
		return err
	case current:
		h.until = max(h.until, call+length)
		w.counts.add("leases extended", 1)
	case w.now() < h.until && !w.recovered.Load(): // a Go client gives up its leases after a recovery
		return fmt.Errorf("the lease of %s has ended before %v", m.body, h.until)
	default:
		w.counts.add("stale holders refused", 1)
	}
	return nil
}

// end acknowledges m or gives it back. A success shows that it was held until the call.
func (w *jobs) end(m *message, h *hold, rng *rand.Rand) (err error) {
	call, current := w.now(), false
	givesBack := rng.IntN(4) > 0
	if givesBack {
		current, err = m.lease(0)
	} else {
		current, err = w.mail.ack(m)
	}
	if current || call < h.until {
		h.until = call
	}
	if !current || !givesBack {
		return err
	}
	w.counts.add("messages given back", 1)
	time.Sleep(upTo(rng, time.Second))
	current, err = m.lease(pick(rng, 0, messageLease)) // as a delayed duplicate
	if current {
		return fmt.Errorf("%s still belongs to the holder that gave it back", m.body)
	}
	return err
}

func (w *jobs) record(body string, h hold) {
	if h.until < h.from { // the reply came after the lease
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, other := range w.holds[body] {
		if h.from < other.until && other.from < h.until {
			w.t.Errorf("%s has two holders: from %v to %v, and from %v to %v", body, other.from, other.until, h.from, h.until)
		}
	}
	w.holds[body] = append(w.holds[body], h)
}
