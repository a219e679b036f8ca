package load

import (
	"net"
	"sync"
	"time"
)

// A poller moves the bytes of a worker's connections. There are two: epoll on
// Linux, and everywhere a goroutine for each connection, which costs more.
type poller interface {
	// add takes a connection over. The first is number 0, the next 1.
	add(net.Conn) error
	// wait waits for at most d, and returns the connections on which there is
	// something to be read, or room to write again. The slice is valid until the
	// next call.
	wait(d time.Duration) ([]int32, error)
	// read returns 0 if there is nothing to be read now.
	read(id int32, b []byte) (int, error)
	// write returns less than len(b) if there is no room for more now.
	write(id int32, b []byte) (int, error)
	// close closes all connections.
	close()
}

// goPoller is the poller of any system. A goroutine for each connection reads all
// that comes, so that a write never waits for a server that waits for us.
type goPoller struct {
	conns    []*goConn
	readable chan int32 // has room for each connection once
	ready    []int32
	timer    *time.Timer
}

type goConn struct {
	net.Conn
	id int32

	mu       sync.Mutex // guards what is below
	in       []byte     // read and not taken: no more than the replies to one batch
	err      error
	reported bool // it is in readable, or wait has returned it and not all was read
}

func newGoPoller(conns int) (poller, error) {
	return &goPoller{readable: make(chan int32, conns), timer: time.NewTimer(0)}, nil
}

func (p *goPoller) add(conn net.Conn) error {
	c := &goConn{Conn: conn, id: int32(len(p.conns))}
	p.conns = append(p.conns, c)
	go c.receive(p.readable)
	return nil
}

// receive reads until the connection ends.
func (c *goConn) receive(readable chan<- int32) {
	b := make([]byte, 32<<10)
	for {
		n, err := c.Read(b)
		c.mu.Lock()
		c.in, c.err = append(c.in, b[:n]...), err
		report := !c.reported
		c.reported = true
		c.mu.Unlock()
		if report {
			readable <- c.id
		}
		if err != nil {
			return
		}
	}
}

func (p *goPoller) wait(d time.Duration) ([]int32, error) {
	p.ready = p.ready[:0]
	p.timer.Reset(d)
	select {
	case id := <-p.readable:
		p.ready = append(p.ready, id)
	case <-p.timer.C:
		return nil, nil
	}
	for range len(p.readable) {
		p.ready = append(p.ready, <-p.readable)
	}
	return p.ready, nil
}

func (p *goPoller) read(id int32, b []byte) (int, error) {
	c := p.conns[id]
	c.mu.Lock()
	defer c.mu.Unlock()
	n := copy(b, c.in)
	c.in = c.in[:copy(c.in, c.in[n:])]
	if n == 0 {
		c.reported = c.err != nil // for good
		return 0, c.err
	}
	if c.reported = len(c.in) > 0 || c.err != nil; c.reported {
		p.readable <- id
	}
	return n, nil
}

// writeTimeout is how long a server may take no bytes before it counts as hung.
const writeTimeout = 30 * time.Second

func (p *goPoller) write(id int32, b []byte) (int, error) {
	p.conns[id].SetWriteDeadline(time.Now().Add(writeTimeout))
	return p.conns[id].Write(b)
}

func (p *goPoller) close() {
	for _, c := range p.conns {
		c.Close()
	}
}
