package engine

import (
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/idle"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// An Engine with a Config.Pace rests once a whole round of the sweeper has passed without a change. The rest ends
// with a request that may change something, and when many items expire; a few are buried on time without
// ending it. Leases and delays do not depend on it, because the keeper has its own timer.

// roundSteps is the number of steps in a round of a sweeper that finds nothing.
const roundSteps = store.Buckets/sweepBuckets + 1

// A footprint differs from an earlier one if requests or the sweeper have changed the Table in between. It lacks
// the position, which every renewal of a lock advances.
type footprint struct {
	floor, stored               uint64
	live, free, evictable, note int64 // bytes
	nextDeath                   int64 // Unix ms
}

func (e *Engine) footprint(now int64) footprint {
	s := e.table.Stats()
	return footprint{e.table.Floor(), s.Stored, s.Live, s.Free, s.Evictable, s.NoteBytes, e.table.NextDeath(now)}
}

// endsRest reports whether req may give the background loops work.
func endsRest(req *store.Request) bool {
	if req.Op == store.Coordinate {
		return req.Lock.Op != lock.Renew
	}
	return mayLog(req)
}

// mayLog reports whether req may append a record.
func mayLog(req *store.Request) bool { return req.Op != store.Get || backend.Writes(req) }

// A spaceChecker is a log on a disk.
type spaceChecker interface{ CheckSpace() }

var _ spaceChecker = (*localLog)(nil)

// checkSpace lets a resting log look at its disk. It is called before the Table takes locks for a request that may
// append a record. The rare records of the clock and of listings rely on the last periodic check.
func (e *Engine) checkSpace() {
	if !e.pace.Resting() {
		return
	}
	if log, ok := e.log.(spaceChecker); ok {
		log.CheckSpace()
	}
}

// rest is called after each step of the sweeper. It returns how long the sweeper may rest, or 0.
func (s *sweeper) rest(now int64) time.Duration {
	e := s.engine
	s.steps++
	if e.pace == nil || !e.pace.Resting() && s.steps < roundSteps {
		return 0
	}
	before := s.footprint
	s.footprint, s.steps = e.footprint(now), 0
	unchanged := s.footprint == before && before.note == 0 // the sweeper ends stamped sessions too
	if unchanged && before.nextDeath <= now {
		e.table.SweepDue(now, sweepItems)
		e.table.SaveClock()
		s.footprint = e.footprint(now)
	}
	if unchanged && s.footprint.nextDeath > now {
		e.pace.Rest()
		if e.footprint(now) == s.footprint { // a request just before Rest has not called Wake
			return time.Duration(min(s.footprint.nextDeath-now, idle.Interval.Milliseconds())) * time.Millisecond
		}
	}
	e.pace.Wake()
	return 0
}
