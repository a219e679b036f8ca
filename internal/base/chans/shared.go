package chans

import (
	"context"
	"sync"
)

// A SharedCall lets concurrent callers share one call of an expensive function, such as a survey of all nodes.
type SharedCall[Result any] struct {
	mu      sync.Mutex // guards running
	running *call[Result]
}

type call[Result any] struct {
	done   chan struct{}
	result Result // set before done is closed
}

// Await returns the result of ask, or the cause of ctx. Callers share the result, and must not change it.
func (s *SharedCall[Result]) Await(ctx context.Context, ask func(context.Context) Result) (result Result, err error) {
	c := s.join(ask)
	select {
	case <-c.done:
		return c.result, nil
	case <-ctx.Done():
		return result, context.Cause(ctx)
	}
}

// join returns the call in progress, or starts one. It outlives a caller that gives up, and ends
// by the timeout of ask.
func (s *SharedCall[Result]) join(ask func(context.Context) Result) *call[Result] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		started := &call[Result]{done: make(chan struct{})}
		s.running = started
		go func() {
			started.result = ask(context.Background())
			s.mu.Lock()
			defer s.mu.Unlock()
			s.running = nil
			close(started.done)
		}()
	}
	return s.running
}
