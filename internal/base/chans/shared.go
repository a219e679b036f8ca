package chans

import (
	"context"

	"golang.org/x/sync/singleflight"
)

// A SharedCall lets concurrent callers share one call of an expensive function, such as a survey of all nodes.
type SharedCall[Result any] struct{ group singleflight.Group }

// Await returns the result of ask, or the cause of ctx. Callers share the result, and must not change it. The call
// outlives a caller that gives up, and ends by the timeout of ask.
func (s *SharedCall[Result]) Await(ctx context.Context, ask func(context.Context) Result) (none Result, _ error) {
	select {
	case shared := <-s.group.DoChan("", func() (any, error) { return ask(context.Background()), nil }):
		return shared.Val.(Result), nil
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}
