package stepserver

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"weensydb/internal/wire"
)

// Steps is the number of the last step.
const Steps = len(steps)

var steps = [...]design{
	{"one connection at a time", acceptOneAtATime, handleWithoutLock, nil},
	{"a goroutine for each connection, without locks", acceptConcurrently, handleWithoutLock, nil},
	{"one lock for the table", acceptConcurrently, handleWithTableLock, nil},
	{"bucket locks, held while reading the value", acceptConcurrently, handleWithBucketLock, nil},
	{"bucket locks, held while writing the reply", acceptConcurrently, handleReadingFirst, nil},
	{"exch can lock one bucket twice", acceptConcurrently, handleWritingLast, exchangeLockingBoth},
	{"exch without a lock order", acceptConcurrently, handleWritingLast, exchangeLockingOnce},
	{"a lock order and a connection limit", acceptUpToLimit, handleWritingLast, exchangeInOrder},
}

// Summary describes a step, from 1 to Steps, in a few words.
func Summary(step int) string { return steps[step-1].summary }

// A design is what differs between the steps.
type design struct {
	summary    string
	acceptLoop func(*Server)
	handle     func(*table, *conn, *wire.Request) error  // get, set, cas and delete
	exchange   func(*table, *conn, *wire.Request) []byte // exch; nil before step 6
}

// A Server is a running step.
type Server struct {
	design   design
	serial   bool // no connection is accepted while another is open
	listener *net.TCPListener
	table    *table
	graph    waitGraph
	running  sync.WaitGroup // the accept loop and the open connections
}

// ParseLoopback parses host:port and rejects any host that is not a loopback address. It
// resolves no names, because they can point anywhere: localhost means 127.0.0.1.
func ParseLoopback(addr string) (netip.AddrPort, error) {
	literal := addr
	if host, port, err := net.SplitHostPort(addr); err == nil && host == "localhost" {
		literal = net.JoinHostPort("127.0.0.1", port)
	}
	parsed, err := netip.ParseAddrPort(literal)
	if err != nil || !parsed.Addr().IsLoopback() {
		return netip.AddrPort{}, fmt.Errorf("%q is not a loopback address: use 127.0.0.1:PORT, [::1]:PORT or localhost:PORT", addr)
	}
	return parsed, nil
}

// Start runs a step with an empty table on a loopback address.
func Start(step int, addr string) (*Server, error) {
	if step < 1 || step > Steps {
		return nil, fmt.Errorf("there is no step %d: the steps are 1 to %d", step, Steps)
	}
	local, err := ParseLoopback(addr)
	if err != nil {
		return nil, err
	}
	listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(local))
	if err != nil {
		return nil, err
	}
	s := &Server{
		design: steps[step-1], serial: step == 1, listener: listener, table: newTable(),
		graph: waitGraph{closing: make(chan struct{}), conns: map[string]*conn{}, listener: newMutex("the listener")},
	}
	s.running.Go(func() { s.design.acceptLoop(s) })
	return s, nil
}

// Addr returns the address on which the server listens.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Close closes all connections and waits for their goroutines. It must be called once.
func (s *Server) Close() {
	s.listener.Close()
	s.graph.update(func() {
		close(s.graph.closing)
		for _, c := range s.graph.conns {
			c.socket.Close()
		}
	})
	s.running.Wait()
}

// accept waits for a connection. It fails only when the server is closed.
func (s *Server) accept() (*conn, error) {
	for {
		socket, err := s.listener.AcceptTCP()
		switch {
		case errors.Is(err, net.ErrClosed):
			return nil, err
		case err != nil: // out of file descriptors, or the client has already left
			time.Sleep(10 * time.Millisecond)
		default:
			return s.open(socket), nil
		}
	}
}

// open registers a connection, which must be passed to serve or refuse.
func (s *Server) open(socket *net.TCPConn) *conn {
	c := newConn(socket, &s.graph)
	s.running.Add(1)
	s.graph.update(func() {
		s.graph.conns[c.name] = c
		if s.serial {
			s.graph.listener.holder = c
		}
		select {
		case <-s.graph.closing: // Close has missed it
			socket.Close()
		default:
		}
	})
	return c
}

func (s *Server) release(c *conn) {
	s.graph.update(func() {
		if s.graph.conns[c.name] == c { // a client can reuse the port of a connection that it has reset
			delete(s.graph.conns, c.name)
		}
	})
	c.socket.Close()
	s.running.Done()
}

func (s *Server) openConns() (n int) {
	s.graph.update(func() { n = len(s.graph.conns) })
	return n
}

func (s *Server) refuse(c *conn) {
	c.write(line(wire.ErrManyConns))
	s.release(c)
}

func (s *Server) dispatch(c *conn, r *wire.Request) error {
	switch r.Op {
	case wire.Get, wire.Set, wire.CompareSet, wire.Delete:
		return s.design.handle(s.table, c, r)
	case wire.Exchange:
		if s.design.exchange != nil {
			return c.write(s.design.exchange(s.table, c, r))
		}
	case wire.Nothing:
		return nil
	case wire.Quit, wire.Hangup:
		return io.EOF
	case wire.Error:
		return c.write(line(r.Err))
	}
	if err := c.readValue(r); err != nil {
		return err
	}
	return c.write(line(wire.ErrUnknown))
}
