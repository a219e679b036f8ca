package server

import (
	"math"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/counters"
)

const (
	defaultSlowThreshold = 10 * time.Millisecond

	slowPerStep = 2 // entries that are listed before others have their turn
)

func (s *Session) logSlow(p *span, now time.Duration) {
	e := counters.SlowEntry{
		Ended: time.Now(), Duration: now - p.arrived, FsyncWait: now - p.executed, Requests: p.size(), Ops: p.ops, Key: string(p.key[:p.keyLen]),
	}
	if c := s.client; c != nil {
		e.Remote, e.User = c.remote, c.userName()
	}
	s.env.stats.Slow.Add(e)
}

// listSlow lists the slow log, newest first.
func (s *Session) listSlow() listFunc {
	number := math.MaxInt // above that of the next entry
	return func() bool {
		for range slowPerStep {
			var e counters.SlowEntry
			if e, number = s.env.stats.Slow.UpTo(number - 1); number == 0 {
				s.putEnd()
				return true
			}
			prefix := strconv.Itoa(number) + ":"
			s.stat(prefix+"time", e.Ended.Unix())
			s.stat(prefix+"duration_us", e.Duration.Microseconds())
			s.stat(prefix+"fsync_wait_us", e.FsyncWait.Microseconds())
			s.stat(prefix+"requests", e.Requests)
			s.stat(prefix+"commands", strings.Join(e.Commands(), ","))
			for _, field := range [...][2]string{{"key", e.Key}, {"addr", e.Remote}, {"user", e.User}} {
				if field[1] != "" {
					s.stat(prefix+field[0], escape(field[1]))
				}
			}
		}
		return false
	}
}
