package load

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"time"
)

// A greeting is a request that prepares a new connection for a workload. The zero value sends nothing.
type greeting struct {
	request  string
	accepted []string // prefixes of the reply, which is one line or a Redis bulk string
}

func (g greeting) exchange(conn net.Conn, timeout time.Duration) error {
	if g.request == "" {
		return nil
	}
	conn.SetDeadline(time.Now().Add(timeout))
	defer conn.SetDeadline(time.Time{})
	if _, err := io.WriteString(conn, g.request); err != nil {
		return err
	}
	in := bufio.NewReaderSize(conn, maxLine)
	line, err := in.ReadSlice('\n')
	if err != nil {
		return err
	}
	for _, prefix := range g.accepted {
		if hasPrefix(line, prefix) {
			if prefix[0] == '$' {
				_, err = in.ReadSlice('\n')
			}
			return err
		}
	}
	return fmt.Errorf("%w: it answered %.100q to %q", ErrUnsupported, bytes.TrimSpace(line), g.request)
}
