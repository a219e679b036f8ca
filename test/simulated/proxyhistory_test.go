//go:build integration

package simulated

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"weensydb/internal/testutil/linear"
)

// A proxyHistory is what the users of the proxies have seen of their shared keys. It is safe for concurrent use.
type proxyHistory struct {
	sharded bool

	mu     sync.Mutex // guards groups, and their contents
	groups []*keyGroup
}

// open returns the group for n new requests.
func (h *proxyHistory) open(n int) *keyGroup {
	h.mu.Lock()
	defer h.mu.Unlock()
	last := len(h.groups) - 1
	if last < 0 || h.groups[last].open >= maxOpen || len(h.groups[last].requests) >= maxRequests {
		h.groups = append(h.groups, &keyGroup{number: firstSharedGroup + len(h.groups)})
	}
	g := h.groups[len(h.groups)-1]
	g.open += n
	return g
}

func (h *proxyHistory) token(g *keyGroup, key int) uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return g.tokens[key]
}

// record leaves out what was refused, so the check fails if that was executed.
func (h *proxyHistory) record(g *keyGroup, opened int, requests []request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	g.open -= opened
	for _, r := range requests {
		switch {
		case r.outcome == answered:
			g.tokens[r.op.Key] = cmp.Or(r.got.Token, g.tokens[r.op.Key])
		case r.outcome == refused, r.op.Verb == linear.Get:
			continue
		default:
			g.open++
		}
		g.requests = append(g.requests, r)
	}
}

// check searches for a linearization of each group, in which no write follows a request that began after the proxy
// had given it up. Its errors show times in nanoseconds.
func (h *proxyHistory) check() (err error) {
	for _, g := range h.groups {
		violation := h.linearize(g, false)
		if violation == nil {
			continue
		}
		if h.linearize(g, true) == nil {
			violation = fmt.Errorf("a late write has taken effect: %w", violation)
		}
		err = errors.Join(err, fmt.Errorf("the keys of group %d, shown as group 0: %w", g.number, violation))
	}
	return err
}

func (h *proxyHistory) linearize(g *keyGroup, allowLateWrites bool) error {
	history := linear.NewHistory(make([]linear.Group, 1))
	history.Sharded = h.sharded
	for _, r := range g.requests {
		client, op, call, back := history.NewClient(), inFirstGroup(r.op), int64(r.call), int64(r.back)
		switch {
		case r.outcome == answered && r.got.Unknown:
			history.AddQuiet(client, op, call, back)
		case r.outcome == answered:
			history.AddAt(client, op, call, back, r.got)
		case r.outcome == abandoned && !allowLateWrites:
			history.AddAt(client, op, call, back, linear.Answer{Unknown: true})
		default:
			history.AddLost(client, op, call)
		}
	}
	return history.Check()
}
