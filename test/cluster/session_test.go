//go:build linux

package cluster

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/linear"
)

// patience is how long the workloads wait for a reply. Giving up is no failure.
func patience() time.Duration { return 5 * shortTimeout() }

// An outcome is what a client knows about a request.
type outcome int

const (
	answered outcome = iota
	refused          // it was not executed, and never will be
	unknown
	abandoned // unknown, but it is never ordered after a later request; only in histories of items
	invalid   // the reply breaks the protocol
)

func (o outcome) String() string {
	return [...]string{"answered", "refused", "unknown", "abandoned", "invalid"}[o]
}

// outcomeOf interprets an error of the Go client.
func outcomeOf(err error) outcome {
	switch {
	case err == nil:
		return answered
	case errors.Is(err, client.ErrUnknownOutcome):
		return unknown
	}
	return refused
}

// A session is a client of the memcached text protocol. It reconnects after each error.
type session struct {
	nodes    []*node       // it connects to a random one
	patience time.Duration // 0: the default

	conn      net.Conn
	in        *bufio.Reader
	replies   int  // on conn
	abandoned bool // the last connection ended with "outcome unknown"
}

func (s *session) close() {
	if s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
}

// send reports false if there is no connection. If the write fails, the reply does too.
func (s *session) send(request string) bool {
	if s.conn == nil {
		conn, err := net.DialTimeout("tcp", s.nodes[testutil.N(len(s.nodes))].memcache, patience())
		if err != nil {
			return false
		}
		s.conn, s.in, s.replies = conn, bufio.NewReader(conn), 0
	}
	s.conn.SetDeadline(time.Now().Add(cmp.Or(s.patience, patience())))
	io.WriteString(s.conn, request)
	return true
}

// judge interprets the result of reading a reply. It returns the outcome of that request, and
// after an error also that of the requests pipelined behind it.
func (s *session) judge(err error) (this, rest outcome) {
	if err == nil {
		s.replies++
		return answered, answered
	}
	s.close()
	says := func(reply string) bool { return strings.Contains(err.Error(), "SERVER_ERROR "+reply) }
	s.abandoned = says("outcome unknown")
	switch {
	case !errors.Is(err, linear.ErrUnexpected), s.abandoned:
		return unknown, unknown
	case says("not leader"), says("no leader") && s.replies == 0:
		return refused, refused
	case says("out of disk space"), says("shard unavailable"):
		return refused, unknown
	}
	return invalid, unknown
}

// ask sends a request and returns the lines of its reply, up to one that starts with a given prefix.
// The error is set if the reply is invalid.
func (s *session) ask(request string, last ...string) (lines []string, o outcome, err error) {
	if !s.send(request) {
		return nil, refused, nil
	}
	for done := false; !done && err == nil; {
		var line string
		if line, err = linear.ReadLine(s.in); err == nil && strings.Contains(line, "ERROR") {
			err = fmt.Errorf("%q: %w: %q", request, linear.ErrUnexpected, line)
		}
		lines = append(lines, line)
		for _, prefix := range last {
			done = done || strings.HasPrefix(line, prefix)
		}
	}
	if o, _ = s.judge(err); o != invalid {
		err = nil
	}
	return lines, o, err
}
