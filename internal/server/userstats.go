package server

import (
	"strconv"

	"weensydb/internal/backend/admission"
)

// load returns the counters of the connection's user, or nil. l may be nil.
func (l *login) load() *admission.User {
	if l == nil {
		return nil
	}
	return l.counted.User()
}

func (l *login) countRequests(n uint64) {
	if u := l.load(); u != nil {
		u.Requests.Add(n)
	}
}

func (l *login) countRead(bytes int) {
	if u := l.load(); u != nil {
		u.BytesRead.Add(uint64(bytes))
	}
}

func (l *login) countWritten(bytes int) {
	if u := l.load(); u != nil {
		u.BytesWritten.Add(uint64(bytes))
	}
}

// A userList answers "stats users", with one user in each step.
type userList struct {
	basicActivity
	after  string // the last name that was listed
	listed int
}

func (l *userList) step(s *Session) {
	u, found := s.env.Gate.NextUser(l.after)
	if !found {
		s.endListing()
		return
	}
	l.after = u.Name
	l.listed++
	w, prefix := s.rows(), strconv.Itoa(l.listed)+":"
	w.stat(prefix+"user", escape(u.Name))
	w.stat(prefix+"connections", u.Connections)
	w.stat(prefix+"requests", u.Requests)
	w.stat(prefix+"bytes_read", u.BytesRead)
	w.stat(prefix+"bytes_written", u.BytesWritten)
	w.stat(prefix+"refused_connections", u.RefusedConnections)
}
