package shard

import (
	"iter"
	"math"
	"slices"
	"sync"
	"time"
)

// A scheduler runs the coordinator's tasks as coroutines, one at a time and in a repeatable order. A
// protocol is therefore sequential code without locks. Only post may be called from other goroutines.
type scheduler struct {
	now  func() time.Duration
	wake func()

	tasks, idle, ready []*task
	current            *task
	due                time.Duration      // no task has an earlier deadline
	queues             map[string][]*task // see lock

	mu      sync.Mutex // guards inbox, and the write of stopped
	inbox   []func()
	stopped bool // every wait fails at once
}

// A task is a coroutine, which is reused when its function returns.
type task struct {
	run      func()
	resume   func() (struct{}, bool)
	yield    func(struct{}) bool
	end      func()
	deadline time.Duration
	parked   bool
}

const never = time.Duration(math.MaxInt64)

// post has the next advance call f, which must not wait. It reports false after stop.
func (s *scheduler) post(f func()) bool {
	s.mu.Lock()
	if s.stopped {
		s.mu.Unlock()
		return false
	}
	wasEmpty := len(s.inbox) == 0
	s.inbox = append(s.inbox, f)
	s.mu.Unlock()
	if wasEmpty {
		s.wake()
	}
	return true
}

func (s *scheduler) spawn(run func()) {
	if len(s.idle) == 0 {
		t := new(task)
		t.resume, t.end = iter.Pull(func(yield func(struct{}) bool) {
			t.yield = yield
			for more := true; more; more = yield(struct{}{}) {
				t.run()
				t.run, s.idle = nil, append(s.idle, t)
			}
		})
		s.tasks, s.idle = append(s.tasks, t), append(s.idle, t)
	}
	t := s.idle[len(s.idle)-1]
	t.run, s.idle, s.ready = run, s.idle[:len(s.idle)-1], append(s.ready, t)
}

// signal makes a task check the condition that it waits for.
func (s *scheduler) signal(t *task) {
	if t.parked {
		t.parked, s.ready = false, append(s.ready, t)
	}
}

// await suspends the current task until condition holds, and reports false at the deadline.
func (s *scheduler) await(deadline time.Duration, condition func() bool) bool {
	for t := s.current; !s.stopped; t.yield(struct{}{}) {
		if holds := condition(); holds || s.now() >= deadline {
			return holds
		}
		t.parked, t.deadline, s.due = true, deadline, min(s.due, deadline)
	}
	return false
}

// sleep reports false after stop.
func (s *scheduler) sleep(d time.Duration) bool {
	s.await(s.now()+d, func() bool { return false })
	return !s.stopped
}

// retry calls try at growing intervals until it returns true, and reports false after the timeout.
func (s *scheduler) retry(timeout time.Duration, try func() bool) bool {
	for began := s.now(); !try(); {
		if waited := s.now() - began; waited >= timeout || !s.sleep(backoff(waited)) {
			return false
		}
	}
	return true
}

func backoff(waited time.Duration) time.Duration {
	return min(time.Millisecond+waited/4, 100*time.Millisecond)
}

// lock waits until the current task is first in the queues of distinct names. It joins them all at
// once, so there is no deadlock. unlock must follow, even after a failure.
func (s *scheduler) lock(deadline time.Duration, names ...string) bool {
	for _, name := range names {
		s.queues[name] = append(s.queues[name], s.current)
	}
	return s.await(deadline, func() bool {
		for len(names) > 0 && s.queues[names[0]][0] == s.current {
			names = names[1:]
		}
		return len(names) == 0
	})
}

func (s *scheduler) unlock(names ...string) {
	for _, name := range names {
		queue := s.queues[name]
		if len(queue) == 1 {
			delete(s.queues, name)
			continue
		}
		i := slices.Index(queue, s.current)
		s.queues[name] = slices.Delete(queue, i, i+1)
		s.signal(queue[0])
	}
}

// advance runs all tasks until they wait, and returns the earliest deadline.
func (s *scheduler) advance() time.Duration {
	s.mu.Lock()
	inbox := s.inbox
	s.inbox = nil
	s.mu.Unlock()
	for _, f := range inbox {
		f()
	}
	now := s.now()
	if now >= s.due || s.stopped {
		s.due = now + time.Hour
		for _, t := range s.tasks {
			if t.deadline <= now || s.stopped {
				s.signal(t)
			} else if t.parked {
				s.due = min(s.due, t.deadline)
			}
		}
	}
	for i := 0; i < len(s.ready); i++ {
		s.current = s.ready[i]
		s.current.resume()
	}
	s.ready = s.ready[:0]
	return s.due
}

// stop lets all tasks run to their end.
func (s *scheduler) stop() {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	s.advance()
	for _, t := range s.tasks {
		t.end()
	}
}
