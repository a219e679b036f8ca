package wal

// A pledge is room for a record that may be written much later: it has its place in the
// segments and among the numbers from now on, but none in memory, lest others wait for it
// all the time.

// Pledge takes room for a record whose payload has at most payload bytes. As Reserve it does
// not block, and takes nothing unless the verdict is OK. Redeem makes it a reservation.
func (l *Log) Pledge(payload int) (Reservation, Verdict) {
	r, ok := l.reservation(payload, 0)
	if !ok {
		return Reservation{}, TooBig
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if v := l.judge(r); v != OK {
		return Reservation{}, v
	}
	l.pledged = l.pledged.with(r)
	return r, OK
}

// Redeem makes a pledge a reservation, to be used up at once. It always succeeds.
func (l *Log) Redeem(r Reservation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pledged.remove(r)
	l.reserved = l.reserved.with(r)
}
