package threads

const withinPermits = "no more threads than permits"

// semaphore is Dijkstra's counting semaphore.
type semaphore struct {
	mutex     Mutex // guards permits
	permits   Var
	available Cond
}

// acquire is the operation P.
func acquire(t *Thread, s *semaphore) {
	t.Lock(s.mutex)
	for t.Load(s.permits) == 0 {
		t.Wait(s.available)
	}
	t.Add(s.permits, -1)
	t.Unlock(s.mutex)
}

// release is the operation V. The permit
// is stored, so it cannot be missed.
func release(t *Thread, s *semaphore) {
	t.Lock(s.mutex)
	t.Add(s.permits, 1)
	t.Signal(s.available)
	t.Unlock(s.mutex)
}

// A resource admits only some threads at a time.
type resource struct {
	semaphore *semaphore
	inside    Var
	capacity  Limit // of inside
}

// useResource holds a permit while it
// is inside.
func useResource(t *Thread, r resource) {
	acquire(t, r.semaphore)
	inside := t.Add(r.inside, 1)
	t.Observe(r.capacity, inside)
	t.Add(r.inside, -1)
	release(t, r.semaphore)
}

// pool has the threads share a resource.
func pool(permits int, use func(*Thread, resource)) func(Size) *Program {
	return func(size Size) *Program {
		p := new(Program)
		s := &semaphore{mutex: p.newMutex("semaphore"), permits: p.newVar("permits", permits)}
		s.available = p.newCond("available", s.mutex)
		r := resource{s, p.newVar("inside", 0), p.newLimit(withinPermits, "threads inside", permits)}
		p.spawn(size.Threads, size.Times, func(t *Thread) { use(t, r) })
		p.expect("every permit is returned", "permits", permits, s.permits)
		return p
	}
}
