package engine

import (
	"context"
	"iter"

	"weensydb/internal/watch"
)

// Watch follows the changes that r selects, once they are durable. The first Event has no changes
// and confirms the starting position. The sequence ends only with an error: that of ctx, or one
// that wraps an error of package watch. It may outlive Stop and Free.
func (e *Engine) Watch(ctx context.Context, r watch.Request) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) { yield(watch.Event{}, watch.ErrNoLog) }
}

// Position returns the position of the latest change, once that is durable. A read that begins
// afterwards reflects all changes up to it. The errors are those of Watch.
func (e *Engine) Position(ctx context.Context) (uint64, error) { return 0, watch.ErrNoLog }
