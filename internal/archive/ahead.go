package archive

import (
	"context"
	"iter"
	"sync"
)

// aheadLimit is the number of requests that hide the latency of a Store.
const aheadLimit = 32

// ahead returns the results of fetch for all inputs, in their order. Up to aheadLimit calls run concurrently.
// An error of inputs is returned in its turn.
func ahead[In, Out any](ctx context.Context, inputs iter.Seq2[In, error], fetch func(context.Context, In) (Out, error)) iter.Seq2[Out, error] {
	type call struct {
		done   chan struct{}
		result Out
		err    error
	}
	return func(yield func(Out, error) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var calls []*call
		yieldOldest := func() bool {
			oldest := calls[0]
			calls[0], calls = nil, calls[1:]
			<-oldest.done
			return yield(oldest.result, oldest.err)
		}
		for input, err := range inputs {
			c := &call{done: make(chan struct{}), err: err}
			calls = append(calls, c)
			running.Go(func() {
				defer close(c.done)
				if c.err == nil {
					c.result, c.err = fetch(ctx, input)
				}
			})
			if len(calls) == aheadLimit && !yieldOldest() {
				return
			}
		}
		for len(calls) > 0 {
			if !yieldOldest() {
				return
			}
		}
	}
}

// numbers returns first to last, as inputs of ahead.
func numbers(first, last uint64) iter.Seq2[uint64, error] {
	return func(yield func(uint64, error) bool) {
		for n := first; n <= last; n++ {
			if !yield(n, nil) {
				return
			}
		}
	}
}
