package simulated

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

const bodyPrefix = "letter"

// mail is the workload of one mailbox. Each message must be consumed exactly once.
type mail struct {
	load      *load
	extension time.Duration // the longest that a holder asks for

	mu           sync.Mutex // guards the rest
	letters      map[string]*letter
	lostReceives int // each may have consumed a message unseen
}

// A letter is what is known of a message.
type letter struct {
	sent       outcome
	delivered  bool
	consumed   time.Duration // when that was confirmed, or 0
	maybeAcked bool
}

func (w *mail) update(body string, change func(*letter) error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.letters == nil {
		w.letters = map[string]*letter{}
	}
	if w.letters[body] == nil {
		w.letters[body] = new(letter)
	}
	return change(w.letters[body])
}

func (w *mail) send(u user) error {
	body := w.load.unique(bodyPrefix)
	err := u.send(body)
	w.update(body, func(l *letter) error {
		l.sent = outcomeOf(err)
		return nil
	})
	return err
}

func (w *mail) use(u user, rng *rand.Rand) error {
	if err := w.send(u); err != nil {
		return err
	}
	if text, ok := u.(*textUser); ok && rng.IntN(2) == 0 {
		_, err := w.receive(text)
		return err
	}
	call := w.load.now()
	m, err := u.take()
	if m == nil || err != nil {
		return err
	}
	err = w.update(m.body, func(l *letter) error { return l.deliver(m.body, call) })
	if err != nil || rng.IntN(5) == 0 { // it must come back without an ack
		return err
	}
	_, err = w.ack(m)
	return err
}

func (w *mail) ack(m *message) (bool, error) {
	acked, err := m.ack()
	return acked, w.update(m.body, func(l *letter) error {
		l.maybeAcked = l.maybeAcked || err != nil && outcomeOf(err) != refused
		if acked && err == nil {
			return l.consume(m.body, w.load.now())
		}
		return err
	})
}

func (w *mail) receive(u *textUser) (found bool, err error) {
	call := w.load.now()
	m, err := u.receive()
	if err != nil && outcomeOf(err) != refused {
		w.mu.Lock()
		w.lostReceives++
		w.mu.Unlock()
	}
	if m == nil {
		return false, err
	}
	return true, w.update(m.body, func(l *letter) error {
		if err := l.deliver(m.body, call); err != nil {
			return err
		}
		return l.consume(m.body, w.load.now())
	})
}

// deliver notes the result of a request that began at the time call.
func (l *letter) deliver(body string, call time.Duration) error {
	l.delivered = true
	if l.consumed != 0 && l.consumed < call {
		return fmt.Errorf("%s is delivered again after it was consumed at %v", body, l.consumed)
	}
	return nil
}

func (l *letter) consume(body string, now time.Duration) error {
	if l.consumed != 0 {
		return fmt.Errorf("%s is consumed again after %v", body, l.consumed)
	}
	l.consumed = now
	return nil
}

// drain receives the remaining messages, and accounts for all. The workers must have stopped.
func (w *mail) drain(u *textUser) error {
	err := w.receiveAll(u)
	if err == nil && w.check() != nil { // A handover meanwhile has started the leases again.
		err = w.receiveAll(u)
	}
	if err != nil {
		return err
	}
	return w.check()
}

// receiveAll waits for the leases to end, and empties the mailbox.
func (w *mail) receiveAll(u *textUser) (err error) {
	time.Sleep(messageLease + w.extension)
	for found := true; found && err == nil; {
		found, err = w.receive(u)
	}
	return err
}

func (w *mail) check() error {
	var missing []string
	for body, l := range w.letters {
		if l.delivered && (l.sent == refused || l.sent == "") {
			return fmt.Errorf("%s was delivered, but its send had the outcome %q", body, l.sent)
		}
		existed := l.sent == answered || l.delivered
		if existed && l.consumed == 0 && !l.maybeAcked {
			missing = append(missing, body)
		}
	}
	if len(missing) > w.lostReceives {
		return fmt.Errorf("%q are missing, but only %d replies to recv were lost", missing, w.lostReceives)
	}
	return nil
}
