package transport

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"weensydb/internal/cluster/group"
)

// maxCall bounds a request and its answer, in bytes.
const maxCall = 1 << 20

// Call sends one request to the node at addr and returns its answer. It needs only the key, so it
// serves administrators and joining nodes. With a cluster other than 0, a node of another
// cluster refuses it.
func (d Dialer) Call(ctx context.Context, addr string, cluster uint64, request []byte) ([]byte, error) {
	if len(request) > maxCall {
		return nil, fmt.Errorf("a request of %d bytes exceeds the limit of %d", len(request), maxCall)
	}
	c, _, err := d.dial(ctx, addr, &hello{Identity: group.Identity{Cluster: cluster}, Protocol: protocol, Kind: kindCall})
	if err != nil {
		return nil, err
	}
	defer c.close()
	defer context.AfterFunc(ctx, c.close)()
	var answer []byte
	if err = c.writeFrame(request); err == nil {
		answer, err = readFrame(c, maxCall)
	}
	if err != nil {
		return nil, fmt.Errorf("no answer from %s: %w", addr, cmp.Or(ctx.Err(), err))
	}
	return answer, nil
}

// answerCall serves a Call. Once it has the request, it calls keepOpen, so that the answer is sent
// even if the request makes the node stop.
func (t *Transport) answerCall(c *conn, keepOpen func() bool) {
	c.SetReadDeadline(time.Now().Add(handshakeTimeout))
	request, err := readFrame(c, maxCall)
	if err != nil || !keepOpen() {
		return
	}
	c.SetReadDeadline(time.Time{})
	ctx, cancel := context.WithCancel(t.ctx)
	defer cancel()
	t.tasks.Go(func() {
		c.Read(make([]byte, 1)) // returns when either side closes
		cancel()
	})
	answer := t.Handler.Call(withCaller(ctx, c), request)
	c.SetWriteDeadline(time.Now().Add(t.silence()))
	c.writeFrame(answer)
}
