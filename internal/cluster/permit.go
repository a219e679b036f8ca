package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"weensydb/internal/chans"
	"weensydb/internal/cluster/founding"
)

// A permit lets one process with an empty directory found a cluster, as Config.Bootstrap does. It is never stored.
type permit struct {
	Instance uint64            `json:"instance"` // of the candidate
	Settings founding.Settings `json:"settings"`
}

// process returns the founding.Node.Process of the candidate under this permit.
func (p permit) process() uint64 { return (p.Instance ^ p.Settings.Permit) | 1 }

// A permitRequest grants a permit, or renews one that is still valid.
type permitRequest struct {
	permit
	Renew bool `json:"renew,omitempty"`
}

// A node delays its answer to a renewal by permitHold, and revokes the permit if the caller disconnects meanwhile.
// Without a renewal, as after a power failure of the caller's machine, a permit ends after permitLifetime.
const permitHold, permitLifetime = time.Second, 10 * time.Second

// A candidate is what an empty node tells a Creation, besides its founding.State.
type candidate struct {
	Instance     uint64   `json:"instance"` // random at each start; unlike Process, no permit changes it
	Join         []string `json:"join"`
	EnableShards bool     `json:"enable_shards,omitempty"`
	Users        bool     `json:"users,omitempty"`
	ClientCA     bool     `json:"client_ca,omitempty"`
}

// A permitHolder has the permit of a process. It is safe for concurrent use.
type permitHolder struct {
	instance uint64
	own      founding.Settings // of the node's configuration

	mu      sync.Mutex // guards the rest
	permit  permit
	expires time.Time
}

// current returns the valid permit, or the zero value.
func (h *permitHolder) current() permit {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.currentLocked()
}

func (h *permitHolder) currentLocked() permit {
	if !time.Now().Before(h.expires) {
		return permit{}
	}
	return h.permit
}

// serve answers a request. ctx ends when the caller disconnects.
func (h *permitHolder) serve(ctx context.Context, q permitRequest) error {
	if err := h.accept(q); err != nil {
		return err
	}
	if q.Renew && !chans.Sleep(ctx, permitHold) {
		h.revoke(q.permit)
	}
	return nil
}

func (h *permitHolder) accept(q permitRequest) error {
	s := q.Settings
	validVoters := s.Voters == 3 || s.Voters == 5
	suitsNode := s.MaxItemSize == h.own.MaxItemSize && s.Evict == h.own.Evict
	h.mu.Lock()
	defer h.mu.Unlock()
	switch current := h.currentLocked(); {
	case q.Instance != h.instance:
		return errors.New("the node has restarted")
	case s.Permit == 0 || !validVoters || !suitsNode:
		return errors.New("the permit has invalid settings")
	case q.Renew && current != q.permit:
		return errors.New("the permit has expired")
	case !q.Renew && current != permit{}:
		return errors.New("another 'weensydb cluster create' is in progress")
	}
	h.permit, h.expires = q.permit, time.Now().Add(permitLifetime)
	return nil
}

func (h *permitHolder) revoke(p permit) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.permit == p {
		h.permit = permit{}
	}
}
