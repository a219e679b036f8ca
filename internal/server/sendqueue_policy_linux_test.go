package server

import (
	"cmp"
	"testing"
	"time"
)

// A pipeliner simulates a client that has more replies pending than any queue holds.
type pipeliner struct {
	client
	readsEvery time.Duration // 100 KB each time; 0: never
	progress   time.Duration // when it connects or last read
	queued     int
	widenedAt  time.Duration
	resetAt    time.Duration
}

func (p *pipeliner) setUnsentLimit(n int) { p.queued = max(p.queued, n) }
func (p *pipeliner) unacknowledged() int  { return p.queued }

// simulatePipeliners runs clients for 35 s with an allowance of two shares, and checks the bound.
func simulatePipeliners(t *testing.T, clients []*pipeliner) {
	var q sendQueues
	for now := widenInterval; now < 35*time.Second; now += widenInterval {
		var blocked []blockedSender
		for _, p := range clients {
			if p.readsEvery > 0 && now-p.progress >= p.readsEvery {
				p.progress, p.queued = now, max(minUnsent, p.queued-100_000)
			}
			if p.resetAt == 0 && now >= p.progress {
				blocked = append(blocked, blockedSender{p, p.progress})
			}
		}
		if p, ok := q.widen(blocked, 2*maxUnsent, now).(*pipeliner); ok {
			p.resetAt, p.queued = now, 0
		}
		wide := 0
		for _, p := range clients {
			if p.queued > drainedQueue {
				wide++
				p.widenedAt = cmp.Or(p.widenedAt, now)
			}
		}
		if wide > 2+len(extraShareAfter) {
			t.Fatalf("%d queues are widened after %v", wide, now)
		}
	}
}

// A client that sends before it reads gets a share beside any crowd, and only stalled clients are reset.
func TestSendQueuePolicy(t *testing.T) {
	for _, test := range []struct {
		name             string
		crowd            int
		readsEvery, wait time.Duration
	}{
		{"alone", 0, 0, 0},
		{"two slow readers", 2, 5 * time.Second, time.Second},
		{"readers at 60 KB/s", 50, 1600 * time.Millisecond, 3 * time.Second},
		{"readers at 12 KB/s", 50, 8 * time.Second, 10 * time.Second},
		{"stalled clients", 50, 0, 20 * time.Second}, // to qualify for the last share, and for a holder to be reset
	} {
		t.Run(test.name, func(t *testing.T) {
			writer := &pipeliner{progress: 12 * time.Second}
			clients := []*pipeliner{writer}
			for range test.crowd {
				clients = append(clients, &pipeliner{readsEvery: test.readsEvery})
			}
			simulatePipeliners(t, clients)
			if waited := writer.widenedAt - writer.progress; waited < 0 || waited > test.wait+time.Second/2 {
				t.Errorf("connected at %v and widened at %v, want a wait of at most %v", writer.progress, writer.widenedAt, test.wait)
			}
			for _, p := range clients {
				if p.resetAt != 0 && (p.readsEvery > 0 || p.resetAt-p.widenedAt < 10*time.Second) {
					t.Fatalf("a client was widened at %v and reset at %v", p.widenedAt, p.resetAt)
				}
			}
		})
	}
}
