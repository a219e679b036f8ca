package rpc

import (
	"context"
	"sync"

	"weensydb/api"
)

type surveyReply interface {
	api.GetClusterResponse | api.GetActivityResponse
}

// A surveyor lets concurrent calls share one survey, which connects to every node.
type surveyor[Reply surveyReply] struct {
	mu      sync.Mutex // guards running
	running *survey[Reply]
}

type survey[Reply surveyReply] struct {
	done  chan struct{}
	reply *Reply // set before done is closed
}

// await returns the reply of ask. Callers share it, and must not change it.
func (s *surveyor[Reply]) await(ctx context.Context, ask func(context.Context) *Reply) (*Reply, error) {
	survey := s.join(ask)
	select {
	case <-survey.done:
		return survey.reply, nil
	case <-ctx.Done():
		return nil, errInterrupted(context.Cause(ctx))
	}
}

// join returns the survey in progress, or starts one. It outlives a caller that gives up, and ends
// by the timeout of ask.
func (s *surveyor[Reply]) join(ask func(context.Context) *Reply) *survey[Reply] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		started := &survey[Reply]{done: make(chan struct{})}
		s.running = started
		go func() {
			started.reply = ask(context.Background())
			s.mu.Lock()
			defer s.mu.Unlock()
			s.running = nil
			close(started.done)
		}()
	}
	return s.running
}
