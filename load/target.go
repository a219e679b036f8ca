package load

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

// A Target is a server to be measured.
type Target struct {
	Name     string   `json:"name"`          // in tables
	Address  string   `json:"address"`       // host:port or unix:/path
	Protocol Protocol `json:"protocol"`      // see Detect
	PID      int      `json:"pid,omitempty"` // whose processor time is counted; 0: nobody's
}

// Detect asks a server which protocol it speaks: Weensy, Classic or Redis. The
// question changes nothing anywhere.
func Detect(ctx context.Context, address string) (Protocol, error) {
	conn, err := dial(ctx, address)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(10 * time.Second)
	}
	conn.SetDeadline(deadline)
	if _, err := conn.Write([]byte("version\r\n")); err != nil {
		return "", err
	}
	answer := make([]byte, 512)
	n := 0
	for !bytes.Contains(answer[:n], []byte("\n")) {
		more, err := conn.Read(answer[n:])
		if n += more; more == 0 {
			return "", fmt.Errorf("%s: no answer to 'version': %w", address, errors.Join(err, errShort))
		}
	}
	switch line := string(answer[:n]); {
	case strings.HasPrefix(line, "VERSION "):
		return Classic, nil
	case line == "ERROR\r\n":
		return Weensy, nil
	case strings.HasPrefix(line, "-"):
		return Redis, nil
	default:
		return "", fmt.Errorf("%s uses an unknown protocol: it answered %.100q to 'version'", address, line)
	}
}

var errShort = errors.New("unterminated line")

// dial connects to host:port or unix:/path.
func dial(ctx context.Context, address string) (net.Conn, error) {
	network := "tcp"
	if path, ok := strings.CutPrefix(address, "unix:"); ok {
		network, address = "unix", path
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}
