package server

import "time"

// turn lets c go on as far as it may before others have their turn. It does
// nothing if c is closed, or will have its turn anyway.
func (l *loop) turn(c *sock) {
	if l.efforts++; l.efforts >= effortPerYield {
		l.yield()
	}
	switch {
	case c.fd < 0 || c.eager:
		return
	case !c.known && !l.admit(c) || l.server.cut.Load() || c.dropped.Load():
		l.remove(c)
		return
	case c.rubble > 0:
		l.linger(c)
		return
	}
	if c.session == nil {
		c.session = l.pool.resume(&c.idle, &c.client, c.wakeUp)
	}
	s := c.session
	s.meter.polled = l.now()
	served := s.Served()
	if s.account.mustRelease() {
		c.readable, c.writable = true, true // the poller may not have reported progress yet
	}
	l.pool.lend(s)
	more, err := c.work()
	l.pool.clear(s)
	s.report(!more)
	if err == nil && s.account.mustRelease() {
		more, err = true, s.release()
	}
	switch {
	case err == errReclaimed:
		l.server.env.hangups.log(l.server.env.Logger, s.now(), s.idle.dialect, err.Error())
		l.remove(c)
		return
	case err != nil:
		l.remove(c)
		return
	case c.want == WantClose:
		l.part(c)
		return
	case !c.readable && s.out.ends(c.want, s.blocked):
		c.closeWrite()
	}
	if len(s.out.marks) > 0 { // so that the log's writer syncs some pipelines while the loop executes others
		l.efforts += int(s.Served()-served) / 4
	}
	if l.poller.canBlock() && s.Waiting() { // for the SSD or a password hash, for example
		l.backOff(holdBackoff)
	}
	l.limit(c, s.Served() != served)
	if more {
		l.again(c)
	} else if !c.blind && s.atRest() {
		l.pool.park(s, &c.idle)
		c.session = nil
	}
}

// again gives c its next turn when others have had theirs.
func (l *loop) again(c *sock) {
	c.eager = true
	l.eager = append(l.eager, c)
}

// admit makes c one of the loop's own.
func (l *loop) admit(c *sock) bool {
	c.known = true
	for len(l.socks) <= c.fd {
		l.socks = appendDoubling(l.socks, nil)
	}
	l.socks[c.fd] = c
	return l.poller.add(c.fd) == nil
}

// limit sets the time that the client has for what it is to do next. A request's
// begins anew when another has been served.
func (l *loop) limit(c *sock, served bool) {
	env, s := &l.server.env, c.session
	switch {
	case c.behind:
		if c.readable && !c.writable && l.sendQueues.due == 0 {
			l.sendQueues.due = l.now() + widenInterval
		}
		if c.in != &l.writes || c.owed <= 0 {
			c.owed = int32(min(s.out.sendable(), writePiece))
			l.restart(c, &l.writes, env.WriteTimeout)
		}
	case s.blocked == forMemory:
		c.stopTiming()
	case (c.blind || s.backlogged()) && s.Waiting():
		if c.in != &l.blinds {
			l.restart(c, &l.blinds, env.RequestTimeout)
		}
	case c.want != WantInput || s.Waiting():
		c.stopTiming()
	case s.Begun():
		if c.in != &l.requests || served {
			l.restart(c, &l.requests, env.RequestTimeout)
		}
	case env.IdleTimeout > 0 && !s.Stuck(): // or it waits for us
		l.restart(c, &l.idle, env.IdleTimeout)
	default:
		c.stopTiming()
	}
}

func (l *loop) restart(c *sock, d *countdown, limit time.Duration) {
	c.stopTiming()
	d.add(c, l.now()+limit)
}

// nextDue returns when the first time is over, or 0.
func (l *loop) nextDue() time.Duration {
	due := l.drainAt
	for _, d := range [...]time.Duration{l.sendQueues.due, l.trimAt} {
		if d != 0 && (due == 0 || d < due) {
			due = d
		}
	}
	for _, d := range [...]*countdown{&l.idle, &l.requests, &l.writes, &l.lingers, &l.blinds} {
		if d.first != nil && (due == 0 || d.first.due < due) {
			due = d.first.due
		}
	}
	return due
}

// expire ends what has taken too long.
func (l *loop) expire() {
	if due := l.nextDue(); due == 0 || l.now() < due {
		return
	}
	for _, d := range [...]*countdown{&l.idle, &l.requests, &l.writes} {
		for c := d.pop(l.now()); c != nil; c = d.pop(l.now()) {
			l.kick(c)
		}
	}
	for c := l.lingers.pop(l.now()); c != nil; c = l.lingers.pop(l.now()) {
		l.endLinger(c)
	}
	for c := l.blinds.pop(l.now()); c != nil; c = l.blinds.pop(l.now()) {
		c.session.GiveUp() // that the client has gone would not be noticed
		l.turn(c)
	}
	if due := l.sendQueues.due; due != 0 && l.now() >= due {
		l.widen()
	}
	if l.drainAt != 0 && l.now() >= l.drainAt {
		l.drainAt, l.draining = 0, true
		for _, c := range l.socks {
			if c != nil {
				l.turn(c)
			}
		}
	}
}

// heed gives those a turn who were woken. When the server stops, all are.
func (l *loop) heed(woken []*sock) {
	if len(woken) == 0 {
		return
	}
	if l.drainAt == 0 && !l.draining && l.server.stopped() {
		l.drainAt = max(1, l.server.drainEnd.Sub(l.began))
	}
	l.beginBatch(len(woken))
	for _, c := range woken {
		l.turn(c)
		l.sendIfFull()
	}
	l.endBatch()
}
