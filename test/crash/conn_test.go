package crash_test

import (
	"bufio"
	"net"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/linear"
)

// A conn is a client's connection.
type conn struct {
	net.Conn
	in *bufio.Reader
}

// connect connects to "host:port" or "unix:/path". All must be over after longWait.
func connect(addr string) (*conn, error) {
	c, err := testutil.Connect(addr)
	if err != nil {
		return nil, err
	}
	return &conn{c, bufio.NewReader(c)}, c.SetDeadline(time.Now().Add(longWait))
}

// A line is both connections of a client.
type line struct{ weensy, memcache *conn }

func (a addresses) dial() (*line, error) {
	weensy, err := connect(a.Weensy)
	if err != nil {
		return nil, err
	}
	memcache, err := connect(a.Memcache)
	if err != nil {
		weensy.Close()
		return nil, err
	}
	return &line{weensy, memcache}, nil
}

func (l *line) hangUp() {
	l.weensy.Close()
	l.memcache.Close()
}

// conn is the connection that the operation is for.
func (l *line) conn(op linear.Op) *conn {
	if op.Dialect == linear.Weensy {
		return l.weensy
	}
	return l.memcache
}

// ask sends the request and reads its reply.
func (l *line) ask(op linear.Op) (linear.Answer, error) {
	c := l.conn(op)
	if _, err := c.Write([]byte(op.Encode())); err != nil {
		return linear.Answer{}, err
	}
	return op.ReadAnswer(c.in)
}
