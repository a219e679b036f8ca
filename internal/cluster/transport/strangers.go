package transport

import (
	"net"
	"slices"
	"sync"
	"time"

	"weensydb/internal/backend/admission"
)

const (
	maxStrangers = 128

	// ReservedHandshakes is how many connections can authenticate at a time, even if clients have taken
	// all other file descriptors.
	ReservedHandshakes = 8

	// strangerGrace is how long a TLS handshake may take before it can lose its place to another.
	strangerGrace = 250 * time.Millisecond
)

// strangers are the connections that have not authenticated yet.
type strangers struct {
	gate *admission.Gate // has lent a descriptor for each beyond ReservedHandshakes; may be nil

	mu  sync.Mutex // guards all
	all []stranger // oldest first
}

type stranger struct {
	net.Conn
	since time.Time
}

// add waits for a free place, or closes the oldest connection when its grace period is over.
func (s *strangers) add(c net.Conn) {
	for !s.tryAdd(c) {
		time.Sleep(time.Millisecond)
	}
}

func (s *strangers) tryAdd(c net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.takePlaceLocked() {
		oldest := s.all[0]
		if time.Since(oldest.since) < strangerGrace {
			return false
		}
		oldest.Close()
		s.all = slices.Delete(s.all, 0, 1)
	}
	s.all = append(s.all, stranger{c, time.Now()})
	return true
}

func (s *strangers) takePlaceLocked() bool {
	if len(s.all) >= maxStrangers {
		return false
	}
	if len(s.all) < ReservedHandshakes || s.gate == nil {
		return true
	}
	return s.gate.BorrowDescriptor()
}

// remove frees the place of c, unless c has lost it.
func (s *strangers) remove(c net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.all, func(other stranger) bool { return other.Conn == c })
	if i < 0 {
		return
	}
	if len(s.all) > ReservedHandshakes && s.gate != nil {
		s.gate.ReturnDescriptor()
	}
	s.all = slices.Delete(s.all, i, i+1)
}
