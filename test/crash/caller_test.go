//go:build integration

package crash_test

import (
	"errors"
	"fmt"
	"os"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/linear"
)

// A caller is a client that outlives servers: they all have the same address.
type caller struct {
	addr string
	conn *conn // nil: it has to dial
}

// errSilent: there is no server, or none that answers.
var errSilent = errors.New("no server answers")

// ask sends a request and returns the last of so many lines of its reply. After an error,
// which means that the server has died, it connects again.
func (c *caller) ask(request string, lines int) (reply string, err error) {
	if c.conn == nil && !testutil.Poll(func() bool { c.conn, err = connect(c.addr); return err == nil }) {
		return "", fmt.Errorf("%w: %w", errSilent, err)
	}
	c.conn.SetDeadline(time.Now().Add(longWait))
	if _, err := c.conn.Write([]byte(request)); err != nil {
		c.hangUp()
		return "", err
	}
	return c.rest(lines)
}

// rest returns the last of so many lines more.
func (c *caller) rest(lines int) (reply string, err error) {
	for range lines {
		if reply, err = linear.ReadLine(c.conn.in); err != nil {
			c.hangUp()
			if errors.Is(err, os.ErrDeadlineExceeded) {
				err = fmt.Errorf("%w: %w", errSilent, err)
			}
			return "", err
		}
	}
	return reply, nil
}

func (c *caller) hangUp() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}
