package load

import (
	"crypto/tls"
	"net"
	"os"
)

// A tlsPoller adds TLS to another poller, so that an encrypted load needs no goroutine
// per connection either.
type tlsPoller struct {
	poller
	conns []*tls.Conn
}

// A carrier is the connection under a tls.Conn. It is the socket during the handshake and
// the login, and two buffers once a tlsPoller has taken the socket.
type carrier struct {
	net.Conn
	buffered bool
	in, out  []byte // ciphertext
}

func (c *carrier) Read(b []byte) (int, error) {
	if !c.buffered {
		return c.Conn.Read(b)
	}
	if len(c.in) == 0 {
		return 0, os.ErrDeadlineExceeded // a tls.Conn survives this error
	}
	n := copy(b, c.in)
	c.in = c.in[n:]
	return n, nil
}

func (c *carrier) Write(b []byte) (int, error) {
	if !c.buffered {
		return c.Conn.Write(b)
	}
	c.out = append(c.out, b...)
	return len(b), nil
}

func (p *tlsPoller) add(conn net.Conn) error {
	secure := conn.(*tls.Conn)
	c := secure.NetConn().(*carrier)
	c.buffered = true
	p.conns = append(p.conns, secure)
	return p.poller.add(c.Conn)
}

// maxRecord bounds what a tls.Conn holds back between reads: an incomplete record.
const maxRecord = 20 << 10

// read returns all plaintext that the new bytes complete, since no event would report a rest.
// The ciphertext lies at the end of b, ahead of the plaintext that replaces it.
func (p *tlsPoller) read(id int32, b []byte) (int, error) {
	if err := p.flush(id); err != nil { // the event may be room to write
		return 0, err
	}
	n, err := p.poller.read(id, b[maxRecord:])
	p.carrier(id).in = b[maxRecord:][:n]
	for n = 0; err == nil; {
		var more int
		more, err = p.conns[id].Read(b[n:])
		n += more
	}
	if err == os.ErrDeadlineExceeded {
		err = nil
	}
	return n, err
}

func (p *tlsPoller) write(id int32, b []byte) (int, error) {
	if _, err := p.conns[id].Write(b); err != nil {
		return 0, err
	}
	return len(b), p.flush(id)
}

// flush writes as much ciphertext as the socket takes.
func (p *tlsPoller) flush(id int32) error {
	c := p.carrier(id)
	if len(c.out) == 0 {
		return nil
	}
	n, err := p.poller.write(id, c.out)
	c.out = c.out[:copy(c.out, c.out[n:])]
	return err
}

func (p *tlsPoller) carrier(id int32) *carrier { return p.conns[id].NetConn().(*carrier) }
