package auth

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/base/sys/heaplimit"
)

type credentials struct {
	name   string
	digest digest
	user   *User // nil if there is none of that name
}

// A job is one hash computation, shared by all attempts with the same credentials.
type job struct {
	credentials
	password []byte
	hash     *Hash
	attempts map[*Attempt]struct{}
}

// A lane holds the jobs of one address for one user. All unknown names share a lane.
type lane struct {
	laneKey
	jobs []*job // oldest first
}

type laneKey struct {
	from netip.Prefix
	user *User
}

// A hasher verifies one password at a time, which bounds its memory and CPU time. Addresses take
// turns, and so do the lanes of an address, so that a storm delays mainly its own lane. Within a
// lane the newest job runs first, since the oldest of a long queue would time out anyway.
type hasher struct {
	mu      lockcheck.Mutex
	jobs    map[credentials]*job // queued or running
	lanes   map[laneKey]*lane
	sources map[netip.Prefix][]*lane // in the order of their turns
	turns   []netip.Prefix           // the keys of sources, likewise
	running bool
	hashes  atomic.Uint64
}

func (h *hasher) init() {
	h.jobs, h.lanes, h.sources = map[credentials]*job{}, map[laneKey]*lane{}, map[netip.Prefix][]*lane{}
}

func (h *hasher) enqueue(from netip.Prefix, j *job, wake func()) *Attempt {
	a := &Attempt{hasher: h, wake: wake}
	h.mu.Lock()
	defer h.mu.Unlock()
	if same := h.jobs[j.credentials]; same != nil {
		j = same
	} else if l := h.lane(laneKey{from, j.user}); len(l.jobs) < maxWaiting {
		j.attempts = map[*Attempt]struct{}{}
		h.jobs[j.credentials], l.jobs = j, append(l.jobs, j)
	} else {
		a.busy = true
		a.done.Store(true)
		return a
	}
	a.job, j.attempts[a] = j, struct{}{}
	if !h.running {
		h.running = true
		go h.run()
	}
	return a
}

// lane returns a lane, new if necessary, without the jobs that nobody waits for.
func (h *hasher) lane(key laneKey) *lane {
	l := h.lanes[key]
	if l == nil {
		if l = (&lane{laneKey: key}); h.sources[key.from] == nil {
			h.turns = append(h.turns, key.from)
		}
		h.lanes[key], h.sources[key.from] = l, append(h.sources[key.from], l)
	}
	l.jobs = slices.DeleteFunc(l.jobs, func(j *job) bool {
		if len(j.attempts) == 0 {
			delete(h.jobs, j.credentials)
		}
		return len(j.attempts) == 0
	})
	return l
}

// run works until the queue is empty. After a failure it pauses for as long as the hash took,
// so that wrong passwords use at most half a core.
func (h *hasher) run() {
	for j := h.next(); j != nil; j = h.next() {
		began := time.Now()
		ok := j.user.knows(j.digest)
		if !ok {
			h.hashes.Add(1)
			ok = j.hash.Matches(j.password) && j.user != nil
			heaplimit.Discard(int64(j.hash.Memory) << 10) // or the next hash would take as much again
		}
		if ok {
			j.user.known.Store(&[]digest{j.digest})
		}
		h.finish(j, ok)
		if !ok {
			time.Sleep(time.Since(began))
		}
	}
}

// next returns the job whose turn it is, or nil if there is none.
func (h *hasher) next() *job {
	h.mu.Lock()
	defer h.mu.Unlock()
	for len(h.turns) > 0 {
		from := h.turns[0]
		l, others := h.lane(h.sources[from][0].laneKey), h.sources[from][1:]
		var j *job
		if last := len(l.jobs) - 1; last >= 0 {
			j = l.jobs[last]
			l.jobs = slices.Delete(l.jobs, last, last+1)
		}
		if len(l.jobs) > 0 {
			others = append(others, l)
		} else {
			delete(h.lanes, l.laneKey)
		}
		if h.turns = h.turns[1:]; len(others) > 0 {
			h.turns, h.sources[from] = append(h.turns, from), others
		} else {
			delete(h.sources, from)
		}
		if j != nil {
			return j
		}
	}
	h.running = false
	return nil
}

func (h *hasher) finish(j *job, ok bool) {
	clear(j.password)
	h.mu.Lock()
	attempts := j.attempts
	j.attempts = nil
	delete(h.jobs, j.credentials)
	h.mu.Unlock()
	for a := range attempts {
		if ok && j.user.Grant() != nil {
			a.user = j.user
		}
		a.done.Store(true)
		a.wake()
	}
}
