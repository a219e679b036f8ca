package auth

import (
	"bytes"
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"weensydb/lockcheck"
)

// maxWaiting is how many different credentials from one address may wait to be hashed.
const maxWaiting = 256

// Login checks a password without blocking. If the password was verified before, it returns
// the user. Otherwise it returns an Attempt; unless that is already done, wake is called from
// another goroutine when it is. remoteIP is "" for a Unix socket.
func (g *Guard) Login(remoteIP string, name, password []byte, wake func()) (*User, *Attempt) {
	if !g.HasUsers() || len(name) > MaxName || len(password) > MaxPassword {
		a := new(Attempt)
		a.done.Store(true)
		return nil, a
	}
	d := g.state.Load().directory
	u, sum := d.users[string(name)], digestOf(password)
	if u.knows(sum) && u.Grant() != nil {
		return u, nil
	}
	j := &job{credentials: credentials{string(name), sum, u}, password: bytes.Clone(password), hash: d.decoy}
	if u != nil && u.hash != nil {
		j.hash = u.hash
	}
	return nil, g.hasher.enqueue(sourceOf(remoteIP), j, wake)
}

// Authenticate is Login for a caller that can block. It returns nil if the login fails or ctx ends.
func (g *Guard) Authenticate(ctx context.Context, remoteIP, name, password string) *User {
	done := make(chan struct{})
	u, a := g.Login(remoteIP, []byte(name), []byte(password), func() { close(done) })
	if a == nil {
		return u
	}
	if !a.Done() {
		select {
		case <-done:
		case <-ctx.Done():
			a.Cancel()
			return nil
		}
	}
	return a.User()
}

// sourceOf groups the addresses of an IPv6 /64, which one host can use at will.
func sourceOf(ip string) netip.Prefix {
	addr, _ := netip.ParseAddr(ip)
	addr = addr.Unmap()
	source, _ := addr.Prefix(min(addr.BitLen(), 64))
	return source
}

// An Attempt is a login whose password has to be hashed.
type Attempt struct {
	hasher *hasher
	job    *job
	wake   func()
	user   *User
	busy   bool
	done   atomic.Bool
}

// Done reports whether the result is known.
func (a *Attempt) Done() bool { return a.done.Load() }

// User returns the user of a successful attempt that is done, or nil.
func (a *Attempt) User() *User { return a.user }

// Busy reports whether the password was not checked, because too many logins from its address wait.
func (a *Attempt) Busy() bool { return a.busy }

// Cancel withdraws an attempt whose client has gone.
func (a *Attempt) Cancel() {
	if a.job == nil {
		return
	}
	a.hasher.mu.Lock()
	defer a.hasher.mu.Unlock()
	delete(a.job.attempts, a)
}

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

// A source is the queue of one address.
type source struct {
	prefix netip.Prefix
	jobs   []*job
	last   string // the name in the job that ran last
}

// A hasher verifies one password at a time, which bounds its memory and CPU time. Addresses
// take turns, and so do the names within one, so that a storm delays mainly its own logins.
type hasher struct {
	mu      lockcheck.Mutex
	jobs    map[credentials]*job // queued or running
	sources map[netip.Prefix]*source
	turns   []*source // those with jobs, in order
	running bool
	hashes  atomic.Uint64
}

func (h *hasher) enqueue(from netip.Prefix, j *job, wake func()) *Attempt {
	a := &Attempt{hasher: h, wake: wake}
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.sources[from]
	switch same := h.jobs[j.credentials]; {
	case same != nil:
		j = same
	case s != nil && len(s.jobs) >= maxWaiting && !h.makeRoom(s):
		a.busy = true
		a.done.Store(true)
		return a
	default:
		if s == nil {
			s = &source{prefix: from}
			h.sources[from], h.turns = s, append(h.turns, s)
		}
		j.attempts = map[*Attempt]struct{}{}
		h.jobs[j.credentials], s.jobs = j, append(s.jobs, j)
	}
	a.job, j.attempts[a] = j, struct{}{}
	if !h.running {
		h.running = true
		go h.run()
	}
	return a
}

// makeRoom drops the jobs of s that nobody waits for, and reports whether there were any.
func (h *hasher) makeRoom(s *source) bool {
	before := len(s.jobs)
	s.jobs = slices.DeleteFunc(s.jobs, func(j *job) bool {
		if len(j.attempts) == 0 {
			delete(h.jobs, j.credentials)
		}
		return len(j.attempts) == 0
	})
	return len(s.jobs) < before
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
		s := h.turns[0]
		h.turns = h.turns[1:]
		if h.makeRoom(s); len(s.jobs) == 0 {
			delete(h.sources, s.prefix)
			continue
		}
		i := max(0, slices.IndexFunc(s.jobs, func(j *job) bool { return j.name != s.last }))
		j := s.jobs[i]
		s.jobs, s.last, h.turns = slices.Delete(s.jobs, i, i+1), j.name, append(h.turns, s)
		return j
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
