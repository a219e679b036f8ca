package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/founding"
)

// A node delays its answer to a renewal by permitHold, and revokes the permit if the caller disconnects meanwhile.
const permitHold = time.Second

// A permitHolder has the permit of a process. It is safe for concurrent use.
type permitHolder struct {
	instance uint64
	own      founding.Settings // of the node's configuration

	mu      sync.Mutex // guards the rest
	permit  admin.Permit
	expires time.Time
}

// current returns the valid permit, or the zero value.
func (h *permitHolder) current() admin.Permit {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.currentLocked()
}

func (h *permitHolder) currentLocked() admin.Permit {
	if !time.Now().Before(h.expires) {
		return admin.Permit{}
	}
	return h.permit
}

// serve answers a request. ctx ends when the caller disconnects.
func (h *permitHolder) serve(ctx context.Context, q admin.PermitRequest) error {
	if err := h.accept(q); err != nil {
		return err
	}
	if q.Renew && !chans.Sleep(ctx, permitHold) {
		h.revoke(q.Permit)
	}
	return nil
}

func (h *permitHolder) accept(q admin.PermitRequest) error {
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
	case q.Renew && current != q.Permit:
		return errors.New("the permit has expired")
	case !q.Renew && current != admin.Permit{}:
		return errors.New("another 'weensydb cluster create' is in progress")
	}
	h.permit, h.expires = q.Permit, time.Now().Add(admin.PermitLifetime)
	return nil
}

func (h *permitHolder) revoke(p admin.Permit) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.permit == p {
		h.permit = admin.Permit{}
	}
}
