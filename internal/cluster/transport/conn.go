package transport

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/base/sys/network"
)

// handshakeTimeout covers connecting and the TLS handshake, and again the exchange of hellos.
const handshakeTimeout = 5 * time.Second

// A conn is a connection of the cluster port. It carries frames: a length of 4 bytes, big-endian,
// and that many bytes.
type conn struct {
	*tls.Conn
	raw net.Conn
	key *Key
}

func newConn(raw net.Conn, key *Key, side func(net.Conn, *tls.Config) *tls.Conn) *conn {
	return &conn{side(&netconn.Socket{Conn: raw}, key.config(raw)), raw, key}
}

// close never blocks, and may be called repeatedly and from any goroutine.
func (c *conn) close() {
	c.raw.Close()
	c.key.forget(c.raw)
}

// closeGently lets the peer read what was sent, which a reset could discard.
func (c *conn) closeGently(within time.Duration) {
	if netconn.CloseWrite(c.raw) {
		c.raw.SetReadDeadline(time.Now().Add(within))
		io.Copy(io.Discard, c.raw)
	}
	c.close()
}

// release returns the connection for a new owner.
func (c *conn) release() net.Conn {
	c.key.forget(c.raw)
	return c.Conn
}

// connectTo connects to target, one of the IP addresses of addr, and completes the TLS handshake.
func (d Dialer) connectTo(ctx context.Context, addr, target string) (*conn, error) {
	raw, err := d.network().Dial(ctx, target)
	if err != nil {
		return nil, err
	}
	c := newConn(raw, d.Key, tls.Client)
	if err := c.HandshakeContext(ctx); err != nil {
		c.close()
		if refusal, ok := errors.AsType[*Refusal](err); ok {
			return nil, refusal
		}
		if _, notTLS := errors.AsType[tls.RecordHeaderError](err); notTLS {
			return nil, refuse(WrongNode, "%s is not the cluster port of a node: %v; use the address in the node's --cluster", addr, err)
		}
		return nil, fmt.Errorf("no answer from %s: %w", addr, err)
	}
	return c, nil
}

// Answers reports whether some cluster node is running at addr. It needs no key.
func Answers(ctx context.Context, addr string) (running bool) {
	raw, err := network.Default.Dial(ctx, addr)
	if err != nil {
		return false
	}
	c := tls.Client(raw, &tls.Config{
		InsecureSkipVerify: true, // nothing is sent or trusted
		VerifyConnection: func(s tls.ConnectionState) error {
			running = s.PeerCertificates[0].Subject.CommonName == keyName
			return nil
		},
	})
	defer c.Close()
	_ = c.HandshakeContext(ctx) // the certificate suffices, even if the handshake then fails
	return running
}

const frameHeader = 4 // bytes

func (c *conn) writeFrame(b []byte) error { return c.writeParts(b, nil) }

// writeParts writes one frame, and copies only its head.
func (c *conn) writeParts(head, body []byte) error {
	frame := binary.BigEndian.AppendUint32(make([]byte, 0, frameHeader+len(head)), uint32(len(head)+len(body)))
	_, err := c.Write(append(frame, head...))
	if err == nil && len(body) > 0 {
		_, err = c.Write(body)
	}
	return err
}

// errInvalid marks what a correct peer never sends.
var errInvalid = errors.New("invalid message")

// readFrame returns the next frame in new memory. It reads nothing beyond it.
func readFrame(r io.Reader, limit int) ([]byte, error) {
	var header [frameHeader]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(header[:])
	if int64(n) > int64(limit) {
		return nil, fmt.Errorf("%w: a frame of %d bytes exceeds the limit of %d", errInvalid, n, limit)
	}
	b := make([]byte, n)
	_, err := io.ReadFull(r, b)
	return b, err
}

func (c *conn) writeHello(h *hello) error {
	b, _ := json.Marshal(h) // it has only numbers and strings
	return c.writeFrame(b)
}

func (c *conn) readHello() (h hello, err error) {
	b, err := readFrame(c, maxHello)
	if err == nil {
		err = json.Unmarshal(b, &h)
	}
	return h, err
}
