package remote

import (
	"fmt"
	"time"

	"weensydb/internal/wire"
)

// heldPause is the delay before a retry. Most prepared transactions end within it.
const heldPause = 20 * time.Millisecond

// DeletePrefix deletes the keys with a prefix and returns the reply line. It retries while a
// prepared transaction holds one of them, and adds up the counts.
func (c *Client) DeletePrefix(prefix string) (string, error) {
	if err := c.RequireWeensyDB("delete --prefix"); err != nil {
		return "", err
	}
	request := c.Dialect.AppendDeletePrefix(nil, prefix)
	if c.Transaction != nil {
		return c.Line(request, wire.ReplyDeletedPrefix) // the server refuses it, and fails the transaction
	}
	for began, deleted := time.Now(), 0; ; time.Sleep(heldPause) {
		r, err := c.RoundTrip(request)
		if err != nil {
			return "", err
		}
		if r.Kind == wire.ReplyDeletedPrefix {
			return fmt.Sprint("DELETED ", deleted+int(r.Number)), nil
		}
		line, n := wire.ParsePartialError(string(r.Line))
		if deleted += n; line != wire.ErrHeld || time.Since(began) >= c.Timeout {
			r.Line = []byte(wire.PartialError(line, deleted))
			return "", c.rejected(r)
		}
	}
}
