package server

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/lockcheck"
	"weensydb/wire"
)

const (
	defaultSlowThreshold = 10 * time.Millisecond

	slowEntries = 128 // that the slow log keeps
	slowPerStep = 2   // entries that are listed before others have their turn
)

func (e *env) slowThreshold() time.Duration { return cmp.Or(e.SlowThreshold, defaultSlowThreshold) }

// A slowEntry describes a span that took at least the threshold.
type slowEntry struct {
	span
	ended      time.Duration // since epoch
	time       int64         // Unix ms
	addr, user string
}

// A slowRing keeps the newest slow entries. They are numbered from 1.
type slowRing struct {
	mu      lockcheck.Mutex
	newest  int
	cleared int // the newest at the last reset
	entries [slowEntries]slowEntry
}

func (s *Session) logSlow(p *span, now time.Duration) {
	s.env.stats.slowRequests.Add(uint64(p.size()))
	e := slowEntry{span: *p, ended: now, time: time.Now().UnixMilli()}
	if c := s.client; c != nil {
		e.addr, e.user = c.remote, c.userName()
	}
	s.env.stats.slow.add(&e)
}

func (l *slowRing) add(e *slowEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newest++
	l.entries[l.newest%slowEntries] = *e
}

func (l *slowRing) clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cleared = l.newest
	clear(l.entries[:])
}

// upTo returns the newest entry whose number is at most n. The number is 0 if there is none.
func (l *slowRing) upTo(n int) (e slowEntry, number int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n = min(n, l.newest); n <= max(l.cleared, l.newest-slowEntries) {
		return e, 0
	}
	return l.entries[n%slowEntries], n
}

// listSlow lists some entries, newest first. s.listing is above the number of the next one.
func (s *Session) listSlow() {
	for range slowPerStep {
		var e slowEntry
		if e, s.listing = s.env.stats.slow.upTo(s.listing - 1); s.listing == 0 {
			s.putEnd()
			return
		}
		prefix := strconv.Itoa(s.listing) + ":"
		s.stat(prefix+"time", e.time/1000)
		s.stat(prefix+"duration_us", (e.ended - e.arrived).Microseconds())
		s.stat(prefix+"fsync_wait_us", (e.ended - e.executed).Microseconds())
		s.stat(prefix+"requests", e.size())
		s.stat(prefix+"commands", e.commands())
		for _, field := range [...][2]string{{"key", string(e.key[:e.keyLen])}, {"addr", e.addr}, {"user", e.user}} {
			if field[1] != "" {
				s.stat(prefix+field[0], escape(field[1]))
			}
		}
	}
}

// commands returns the names of the commands in p, separated by commas.
func (p *span) commands() string {
	var names []string
	for op := wire.Op(0); op.Valid(); op++ {
		if p.ops&(1<<op) != 0 && !slices.Contains(names, commandName(op)) {
			names = append(names, commandName(op))
		}
	}
	return strings.Join(names, ",")
}
