package load

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/clients/alternate"
)

// A Plan says how long and how often is measured.
type Plan struct {
	Warm   time.Duration // the load is on for so long before that
	Length time.Duration
	Rounds int

	// Progress is called a few times a second, if it is not nil, with the round from
	// 0, the target under load, and the operations of so many seconds; these are
	// negative before it is measured.
	Progress func(round int, t Target, seconds float64, operations int64)
}

// Measure puts the load on each target in turn, round by round, so that what
// disturbs the machine disturbs all of them; who is first in one round is last in
// the next. It returns the results by target and round. They are those so far if
// ctx ends, which is no error, or with an error.
func Measure(ctx context.Context, targets []Target, c Config, p Plan) ([][]Result, error) {
	results := make([][]Result, len(targets))
	seed := c.Seed
	for round, i := range alternate.Rounds(p.Rounds, len(targets)) {
		c.Seed = seed + uint64(round) + 1 // a new load in each round, the same for all targets
		result, err := p.measure(ctx, targets[i], c, round)
		if result.Operations+result.Failed > 0 {
			results[i] = append(results[i], result)
		}
		if err != nil || ctx.Err() != nil {
			return results, err
		}
	}
	return results, nil
}

// measure is one round of one target.
func (p *Plan) measure(ctx context.Context, t Target, c Config, round int) (Result, error) {
	r, err := Start(ctx, t, c)
	if err != nil {
		return Result{}, err
	}
	r.watch(ctx, p.Warm, func(left time.Duration) { p.tell(round, t, -left.Seconds(), 0) })
	if ctx.Err() == nil {
		r.Take()
	}
	r.watch(ctx, p.Length, func(left time.Duration) { p.tell(round, t, (p.Length - left).Seconds(), r.Operations()) })
	if c.Rate == 0 {
		r.awaitFirst(ctx)
	}
	result, err := r.Stop()
	if err != nil {
		err = fmt.Errorf("%s: %w", t.Name, err)
	}
	return result, err
}

func (p *Plan) tell(round int, t Target, seconds float64, operations int64) {
	if p.Progress != nil {
		p.Progress(round, t, seconds, operations)
	}
}

// awaitFirst extends a round until it has measured an operation, so that a round
// during which the process was not scheduled still has a result.
func (r *Run) awaitFirst(ctx context.Context) {
	for !slices.ContainsFunc(r.workers, (*worker).hasResult) {
		select {
		case <-ctx.Done():
			return
		case <-r.Failed():
			return
		case <-time.After(time.Millisecond):
		}
	}
}

// watch returns after d, or when the load has failed, or ctx is done.
func (r *Run) watch(ctx context.Context, d time.Duration, tell func(left time.Duration)) {
	end := time.After(d)
	until := time.Now().Add(d)
	ticker := time.NewTicker(250 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-end:
			return
		case <-ctx.Done():
			return
		case <-r.Failed():
			return
		case <-ticker.C:
			tell(time.Until(until))
		}
	}
}
