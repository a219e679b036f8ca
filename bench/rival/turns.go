//go:build linux

package rival

import (
	"context"
	"errors"
	"math"
	"slices"
	"syscall"

	"weensydb/internal/clients/alternate"
	"weensydb/internal/clients/load"
)

// A Turn is one measurement of a server. Several turns may share a server.
// If no turn has a server, no process is stopped.
type Turn struct {
	On      *Server
	Measure func(ctx context.Context, round int) ([]load.Result, error)
}

// Load returns the turn that puts a load on s for one round of p.
func (s *Server) Load(t load.Target, c load.Config, p load.Plan) Turn {
	p.Rounds = 1
	return Turn{s, func(ctx context.Context, round int) ([]load.Result, error) {
		c := c
		c.Seed += uint64(round)
		results, err := load.Measure(ctx, []load.Target{t}, c, p)
		return results[0], err
	}}
}

// TakeTurns measures each turn once per round, in alternating order, and returns the results
// by turn and round. The other servers share the CPU and are stopped meanwhile, because their
// background work would count: memcached's maintenance threads wake a thousand times a second.
func TakeTurns(ctx context.Context, turns []Turn, rounds int) ([][]load.Result, error) {
	results := make([][]load.Result, len(turns))
	for round, i := range alternate.Rounds(rounds, len(turns)) {
		err := signalOthers(turns, turns[i].On, syscall.SIGSTOP)
		if err == nil {
			var result []load.Result
			result, err = turns[i].Measure(ctx, round)
			results[i] = append(results[i], result...)
		}
		resumeErr := signalOthers(turns, turns[i].On, syscall.SIGCONT)
		err = errors.Join(err, resumeErr, ctx.Err())
		if err != nil {
			return nil, err
		}
	}
	return results, nil
}

// signalOthers sends a signal to all servers but one.
func signalOthers(turns []Turn, but *Server, s syscall.Signal) (err error) {
	for _, t := range turns {
		if t.On != but {
			err = errors.Join(err, t.On.signalAll(s))
		}
	}
	return err
}

// Pause stops a server that has no turn, until resume is called.
func (s *Server) Pause() (resume func(), err error) {
	return func() { s.signalAll(syscall.SIGCONT) }, s.signalAll(syscall.SIGSTOP)
}

// MedianInterval returns the values of s that lie in the 95% confidence interval of its median,
// according to the sign test. Fewer than six values have no such interval, and the result is empty.
func MedianInterval(s load.Sample) load.Sample {
	if len(s) < 6 {
		return nil
	}
	n := float64(len(s))
	outside := int((n-1)/2 - math.Sqrt(n)) // on each side; two standard deviations of the binomial distribution
	sorted := slices.Sorted(slices.Values(s))
	return sorted[outside : len(s)-outside]
}
