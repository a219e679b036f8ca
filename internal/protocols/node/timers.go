package node

import (
	"time"

	"weensydb/machine"
)

// timers are those of a machine. Only the node's loop uses them.
type timers struct {
	due   map[string]time.Time
	clock *time.Timer // runs out when the first is due
}

func newTimers() *timers { return &timers{map[string]time.Time{}, time.NewTimer(0)} }

func (t *timers) set(timer machine.Timer) {
	if timer.After < 0 {
		delete(t.due, timer.Name)
	} else {
		t.due[timer.Name] = time.Now().Add(timer.After)
	}
	t.wind()
}

// first returns the timer that runs out first; by name, if there are several.
func (t *timers) first() (name string, at time.Time, ok bool) {
	for n, d := range t.due {
		if !ok || d.Before(at) || d.Equal(at) && n < name {
			name, at, ok = n, d, true
		}
	}
	return name, at, ok
}

func (t *timers) wind() {
	if _, at, ok := t.first(); ok {
		t.clock.Reset(time.Until(at))
	} else {
		t.clock.Stop()
	}
}

// take removes a timer that has run out, and returns its name.
func (t *timers) take() (name string, ok bool) {
	name, at, ok := t.first()
	if ok = ok && !time.Now().Before(at); ok {
		delete(t.due, name)
	}
	t.wind()
	return name, ok
}
