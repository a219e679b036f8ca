package server

import (
	"strconv"
	"strings"
	"time"

	"weensydb/internal/backend/counters"
)

const (
	defaultSlowThreshold = 10 * time.Millisecond

	slowPerStep = 2 // entries that are listed before others have their turn
)

// logSlow adds a span of the client c, which may be nil, to the slow log.
func (m *meter) logSlow(p *span, c *client, now time.Duration) {
	e := counters.SlowEntry{
		Ended: time.Now(), Duration: now - p.arrived, FsyncWait: now - p.executed, Requests: p.size(), Ops: p.ops, Key: string(p.key[:p.keyLen]),
	}
	e.AddForwardWait(p.forwardEnd - p.forwardStart)
	if c != nil {
		e.Remote, e.User = c.remote, c.userName()
	}
	m.stats.Slow.Add(e)
}

// A slowList lists the slow log, newest first.
type slowList struct {
	basicActivity
	below int // the next entry has a lower number
}

func (l *slowList) step(s *Session) {
	w := s.rows()
	for range slowPerStep {
		e, number := s.env.stats.Slow.UpTo(l.below - 1)
		if number == 0 {
			s.endListing()
			return
		}
		l.below = number
		prefix := strconv.Itoa(number) + ":"
		w.stat(prefix+"time", e.Ended.Unix())
		w.stat(prefix+"duration_us", e.Duration.Microseconds())
		w.stat(prefix+"fsync_wait_us", e.FsyncWait.Microseconds())
		if e.ForwardWait > 0 {
			w.stat(prefix+"forward_wait_us", e.ForwardWait.Microseconds())
		}
		w.stat(prefix+"requests", e.Requests)
		w.stat(prefix+"commands", strings.Join(e.Commands(), ","))
		for _, field := range [...][2]string{{"key", e.Key}, {"addr", e.Remote}, {"user", e.User}} {
			if field[1] != "" {
				w.stat(prefix+field[0], escape(field[1]))
			}
		}
	}
}
