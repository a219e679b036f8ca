// Package ipc measures a round trip between two processes by each kind of interprocess communication.
//
// For each method, Measure starts an echo process, which runs Echo. It sends that process one message
// at a time, and compares each reply with the request.
package ipc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// The limits of a Config.
const (
	MaxSize     = 1 << 20
	MaxCount    = 100_000_000
	MaxDuration = time.Minute
)

// Config describes the measurement of one method.
type Config struct {
	Size     int           // of a request and of its reply, in bytes
	Count    int           // of round trips; if it is 0, Duration applies
	Duration time.Duration // of the measurement, without the warm-up
	Timeout  time.Duration // for the echo process to start, and for each reply

	// Command returns a command that runs Echo on its standard input and output.
	Command func() *exec.Cmd
}

// Result is the measurement of one method.
type Result struct {
	Method      string  `json:"method"`
	Size        int     `json:"size"`
	RoundTrips  int     `json:"round_trips,omitempty"`
	Batch       int     `json:"batch,omitempty"` // round trips that were timed together
	Median      float64 `json:"median_ns,omitempty"`
	P99         float64 `json:"p99_ns,omitempty"`
	Ratio       float64 `json:"ratio,omitempty"`       // of Median to the smallest one; see SetRatios
	Unavailable string  `json:"unavailable,omitempty"` // why the method could not be set up
}

// An exchange sends a request and fills reply, which has the same length.
type exchange func(request, reply []byte) error

// unavailable marks an error from setting up a method on this system.
type unavailable struct{ error }

// Measure measures a method. It leaves no process, file or region behind.
func Measure(ctx context.Context, m Method, c Config) (Result, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(c.Timeout, func() { cancel(fmt.Errorf("no reply within %v", c.Timeout)) })
	defer watchdog.Stop()

	s := &session{ctx: ctx, cancel: cancel, command: c.Command, setup: setup{Method: m.Name, Size: c.Size}}
	result := Result{Method: m.Name, Size: c.Size}
	roundTrip, err := m.connect(s)
	if err == nil {
		s.unlink()
		began := time.Now()
		p := prober{roundTrip: roundTrip, clock: func() time.Duration { return time.Since(began) }}
		err = p.sample(ctx, c, &result, func() { watchdog.Reset(c.Timeout) })
	}
	if u, ok := errors.AsType[unavailable](err); ok {
		result.Unavailable, err = u.Error(), nil
	} else if err != nil {
		select {
		case <-ctx.Done():
			err = context.Cause(ctx)
		case <-time.After(100 * time.Millisecond): // a connection breaks just before the exit is known
		}
	}
	return result, errors.Join(err, s.close())
}

// A prober makes round trips with requests that differ from the previous one at both ends.
type prober struct {
	roundTrip      exchange
	clock          func() time.Duration // monotonic
	request, reply []byte
}

func (p *prober) time(roundTrips int) (time.Duration, error) {
	start := p.clock()
	for range roundTrips {
		p.request[0]++
		p.request[len(p.request)-1]++
		if err := p.roundTrip(p.request, p.reply); err != nil {
			return 0, err
		}
		if !bytes.Equal(p.request, p.reply) {
			return 0, errors.New("a reply differs from its request")
		}
	}
	return p.clock() - start, nil
}

// warmUp returns how many round trips must be timed together to last 10 ticks of the clock.
func (p *prober) warmUp() (batch int, err error) {
	for batch, least := 1, 10*p.clockTick(); ; batch *= 2 {
		fastest := time.Hour
		for range 10 {
			took, err := p.time(batch)
			if err != nil {
				return 0, err
			}
			fastest = min(fastest, took)
		}
		if fastest >= least {
			return batch, nil
		}
	}
}

// clockTick returns the shortest interval that the clock can measure.
func (p *prober) clockTick() time.Duration {
	tick := time.Hour
	for range 10 {
		start, took := p.clock(), time.Duration(0)
		for took == 0 {
			took = p.clock() - start
		}
		tick = min(tick, took)
	}
	return tick
}

func (p *prober) sample(ctx context.Context, c Config, r *Result, progress func()) (err error) {
	p.request, p.reply = make([]byte, c.Size), make([]byte, c.Size)
	for i := range p.request {
		p.request[i] = byte(i % 251)
	}
	if r.Batch, err = p.warmUp(); err != nil {
		return err
	}
	const picoseconds = 1000 // in a nanosecond
	times := hdrhistogram.New(1, int64(c.Timeout)*picoseconds, 3)
	for start := p.clock(); r.RoundTrips < max(c.Count, 1) || c.Count == 0 && p.clock()-start < c.Duration; progress() {
		took, err := p.time(r.Batch) // even beyond c.Count: the clock cannot measure fewer
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		times.RecordValue(max(1, int64(min(took, c.Timeout))*picoseconds/int64(r.Batch))) // it is within the range
		r.RoundTrips += r.Batch
	}
	if c.Count > 0 {
		r.RoundTrips = c.Count
	}
	r.Median, r.P99 = float64(times.ValueAtQuantile(50))/picoseconds, float64(times.ValueAtQuantile(99))/picoseconds
	return nil
}

// SetRatios compares each result with the fastest.
func SetRatios(results []Result) {
	fastest := 0.0
	for _, r := range results {
		if r.Median > 0 && (fastest == 0 || r.Median < fastest) {
			fastest = r.Median
		}
	}
	for i, r := range results {
		if r.Median > 0 {
			results[i].Ratio = r.Median / fastest
		}
	}
}
