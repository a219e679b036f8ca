package gateway

import (
	"context"
	"iter"

	"weensydb/internal/watch"
)

// Watch implements backend.Backend.
func (r *Router) Watch(ctx context.Context, request watch.Request) iter.Seq2[watch.Event, error] {
	return r.own.Watch(ctx, request)
}

// Position implements backend.Backend.
func (r *Router) Position(ctx context.Context) (uint64, error) { return r.own.Position(ctx) }
