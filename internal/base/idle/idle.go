// Package idle slows the periodic work of a database down while nothing changes.
package idle

import (
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
)

// Interval is the time between two ticks during a rest.
const Interval = time.Minute

// A Pace is either awake or resting. It is safe for concurrent use. A nil Pace is always awake.
type Pace struct {
	resting atomic.Bool // written under mu
	woken   chan struct{}

	mu      sync.Mutex // guards tickers
	tickers map[*time.Ticker]time.Duration
}

// NewPace returns a Pace that is awake.
func NewPace() *Pace {
	return &Pace{woken: make(chan struct{}, 1), tickers: map[*time.Ticker]time.Duration{}}
}

// Tick is like time.Tick, but the channel ticks once in an Interval during a rest.
func (p *Pace) Tick(interval time.Duration) <-chan time.Time {
	ticker := time.NewTicker(interval)
	if p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.tickers[ticker] = interval
	}
	return ticker.C
}

// Resting reports whether p is resting. It costs one atomic load.
func (p *Pace) Resting() bool { return p != nil && p.resting.Load() }

// Rest begins a rest, unless one has begun. p must not be nil.
func (p *Pace) Rest() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.resting.Swap(true) {
		return
	}
	for ticker := range p.tickers {
		ticker.Reset(Interval)
	}
}

// Wake ends a rest, if there is one.
func (p *Pace) Wake() {
	if !p.Resting() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.resting.Store(false)
	for ticker, interval := range p.tickers {
		ticker.Reset(interval)
	}
	chans.Signal(p.woken)
}

// Woken returns a channel that is signaled at the end of a rest. It is for one receiver.
func (p *Pace) Woken() <-chan struct{} {
	if p == nil {
		return nil
	}
	return p.woken
}
