package proxy

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// A handshake is complete only when a server has told its identity, and dialInTurn limits those in progress. A proxy
// that leads to itself therefore only waits. To find out why, it sends a request that each proxy passes on, with its own
// random name appended, until one finds that name in it.
const viaRequest, loopReply = "protocol via ", "LOOP\r\n"

var errLoop = errors.New("the server's address leads back to this proxy, or into a loop of other proxies")

// dialUnlessLoop is dial for a check. It looks for a loop if the handshake is slow.
func (t *target) dialUnlessLoop() (*upstream, error) {
	ctx, cancel := context.WithCancelCause(t.life)
	defer cancel(nil)
	defer time.AfterFunc(t.Timeout/10, func() {
		if (!t.reached.Load() || t.down()) && t.loops(ctx, "") {
			cancel(errLoop)
		}
	}).Stop()
	u, err := t.dial(ctx, wire.Memcache, nil)
	if err != nil && context.Cause(ctx) == errLoop {
		return nil, errLoop
	}
	return u, err
}

// loops reports whether every address leads to a target that is named in path, or to t. A proxy accepts no TLS.
func (t *target) loops(ctx context.Context, path string) bool {
	if strings.Contains(path, t.name) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, t.Timeout)
	defer cancel()
	for _, addr := range handshake.Split(t.Servers) {
		if t.Options.TLS != nil || t.askVia(ctx, addr, path+t.name) != loopReply {
			return false
		}
	}
	return true
}

// askVia returns the reply, or "" after a failure.
func (t *target) askVia(ctx context.Context, addr, path string) string {
	socket, err := t.Options.Dial(ctx, addr)
	if err != nil {
		return ""
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	fmt.Fprintf(socket, "%s%s\r\n", viaRequest, path)
	reply, _ := bufio.NewReader(socket).ReadSlice('\n')
	return string(reply)
}

// answerVia reports whether the next request is a viaRequest, after which the client is closed.
func (s *session) answerVia() bool {
	rest, found := bytes.CutPrefix(s.in.rest(), []byte(viaRequest))
	path, _, _ := bytes.Cut(rest, []byte("\r\n"))
	if t := s.listener.target.Load(); found && t.loops(t.life, string(path)) {
		io.WriteString(s.conn, loopReply)
	}
	return found
}
