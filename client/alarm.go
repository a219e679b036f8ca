package client

import (
	"sync"
	"time"
)

// An alarm reports that an operation has taken too long. Few do, so its timer keeps running from
// one operation to the next, and is corrected when it fires. That costs far less than starting and
// stopping a timer each time.
type alarm struct {
	ring chan<- bool // receives false; it must have space

	mu      sync.Mutex
	due     time.Time // zero while the alarm is off
	timer   *time.Timer
	firesAt time.Time // zero while the timer is stopped
}

// set makes the alarm ring once, at due.
func (a *alarm) set(due time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.due = due; a.firesAt.IsZero() || due.Before(a.firesAt) {
		a.start()
	}
}

// cancel turns the alarm off. It does not ring afterwards.
func (a *alarm) cancel() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.due = time.Time{}
}

// discard stops the timer of an alarm that is off and will not be used again.
func (a *alarm) discard() {
	if a.timer != nil {
		a.timer.Stop()
	}
}

func (a *alarm) start() {
	if a.firesAt = a.due; a.timer == nil {
		a.timer = time.AfterFunc(time.Until(a.due), a.fire)
	} else {
		a.timer.Reset(time.Until(a.due))
	}
}

func (a *alarm) fire() {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch a.firesAt = (time.Time{}); {
	case a.due.IsZero():
	case time.Until(a.due) > 0:
		a.start()
	default:
		a.due = time.Time{}
		a.ring <- false
	}
}
