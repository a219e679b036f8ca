package kv

import (
	"bufio"
	"bytes"
	"cmp"
	"io"
	"net"
	"sync/atomic"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/textio"
	"weensydb/wire"
)

// runRaw sends the lines of standard input to the server, and prints its replies until it closes the connection.
func (c *PromptCommand) runRaw(s *session.Session, security remote.Security) error {
	if err := session.Above0("--timeout", c.Timeout); err != nil {
		return err
	}
	client, err := security.Dial(cmp.Or(c.Server, remote.DefaultWeensy), c.Timeout)
	if err != nil {
		return err
	}
	defer client.Close()
	conn := client.Conn
	conn.SetDeadline(time.Time{}) // a request may wait for a lock, and the server for a person

	inputErr := make(chan error, 1)
	quit := &quitDetector{parser: wire.Parser{Dialect: client.Dialect, LongGets: true}}
	go func() {
		if failed, err := sendLines(conn, s.Stdin, quit); !failed {
			inputErr <- err
		}
		// The server answers what it has received, and then closes the connection.
		if half, ok := conn.(interface{ CloseWrite() error }); !ok || half.CloseWrite() != nil {
			conn.SetReadDeadline(time.Now().Add(c.Timeout))
		}
	}()
	if err := printReplies(s.Stdout, conn, client.Node); err != nil {
		return err
	}
	select {
	case err := <-inputErr:
		return err
	default:
	}
	if quit.seen.Load() { // standard input may still be open
		return nil
	}
	return exit.Unreachable("%s: the server closed the connection before the end of the input", client.Node)
}

// sendLines ends each line with CRLF, which memcached's protocol requires after a value. It reports whether
// conn has failed, and otherwise any error of the input.
func sendLines(conn net.Conn, in io.Reader, quit *quitDetector) (failed bool, _ error) {
	lines := textio.NewLineReader(in, maxCommandText)
	for {
		line, err := lines.Next()
		if err == io.EOF {
			return false, nil
		}
		if err != nil {
			return false, exit.Misused("line %d: %w", lines.Number, err)
		}
		line = bytes.TrimSuffix(line, []byte("\n"))
		line = bytes.TrimSuffix(line, []byte("\r"))
		text := string(line) + "\r\n"
		quit.scan(text)
		if _, err := io.WriteString(conn, text); err != nil {
			return true, nil
		}
	}
}

// A quitDetector finds a request to close the connection. It parses the input as the server does, because such
// a request has several spellings, and a value may look like one.
type quitDetector struct {
	parser   wire.Parser // without a MaxItemSize, it discards all values
	unparsed []byte
	seen     atomic.Bool
}

func (q *quitDetector) scan(text string) {
	q.unparsed = append(q.unparsed, text...)
	var request wire.Request
	for {
		n, ok := q.parser.Next(q.unparsed, &request)
		switch {
		case q.parser.AtLongGet():
			n = bytes.IndexByte(q.unparsed, '\n') + 1
		case ok && request.Op == wire.Protocol:
			q.parser.Dialect = wire.Dialect(request.Delta)
		case ok && request.Op == wire.Quit:
			q.seen.Store(true)
		}
		if n == 0 {
			return
		}
		q.unparsed = q.unparsed[n:]
	}
}

// printReplies prints by lines, so that a terminal's escaping does not split a character or a CRLF.
func printReplies(out io.Writer, conn net.Conn, addr string) error {
	replies := bufio.NewReaderSize(conn, 64<<10)
	for {
		line, readErr := replies.ReadSlice('\n')
		if err := session.PrintValue(out, line, false); err != nil {
			return err
		}
		switch readErr {
		case nil, bufio.ErrBufferFull:
		case io.EOF:
			return nil
		default:
			return exit.Unreachable("%s: the connection was lost: %w", addr, remote.Cause(readErr))
		}
	}
}
