package kv

import (
	"bufio"
	"bytes"
	"cmp"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

// runRaw sends the lines of standard input to the server, and prints its replies until it closes the connection.
func (c *PromptCommand) runRaw(s *session.Session, security remote.Security) error {
	if err := session.Above0("--timeout", c.Timeout); err != nil {
		return err
	}
	client, err := security.DialRaw(cmp.Or(c.Server, remote.DefaultWeensy), c.Timeout)
	if err != nil {
		return err
	}
	defer client.Close()
	conn := client.Conn
	conn.SetDeadline(time.Time{}) // a request may wait for a lock, and the server for a person

	inputErr := make(chan error, 1)
	requests := &requestScanner{parser: wire.Parser{Dialect: client.Dialect, LongGets: true}}
	go func() {
		if failed, err := sendLines(conn, s.Stdin, requests); !failed {
			inputErr <- err
		}
		// The server answers what it has received, and then closes the connection.
		if !conn.EndRequests() {
			conn.SetReadDeadline(time.Now().Add(c.Timeout))
		}
	}()
	var replies replyScanner
	if err := printReplies(s.Stdout, conn, client.Node, &replies); err != nil {
		return err
	}
	select {
	case err := <-inputErr:
		if err != nil {
			return err
		}
	default:
		if !requests.quit.Load() { // after quit, standard input may still be open
			return exit.Unreachable("%s: the server closed the connection before the end of the input", client.Node)
		}
	}
	switch {
	case replies.failed && !session.IsTerminal(s.Stdin):
		return &exit.Failure{Code: exit.CodeRefused} // the reply has been printed
	case !replies.failed && replies.ends < requests.awaited.Load():
		return exit.Unreachable("%s: the server closed the connection instead of answering", client.Node)
	}
	return nil
}

// sendLines ends each line with CRLF, which memcached's protocol requires after a value. It reports whether
// conn has failed, and otherwise any error of the input.
func sendLines(conn net.Conn, in io.Reader, requests *requestScanner) (failed bool, _ error) {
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
		requests.scan(text)
		if _, err := io.WriteString(conn, text); err != nil {
			return true, nil
		}
	}
}

// A requestScanner finds a request to close the connection. It parses the input as the server does, because such
// a request has several spellings, and a value may look like one.
//
// It also counts the requests that must have a reply, because a server refuses some by closing the connection.
type requestScanner struct {
	parser   wire.Parser // without a MaxItemSize, it discards all values
	unparsed []byte
	quit     atomic.Bool
	awaited  atomic.Int64
}

func (q *requestScanner) scan(text string) {
	q.unparsed = append(q.unparsed, text...)
	var request wire.Request
	for {
		n, ok := q.parser.Next(q.unparsed, &request)
		switch {
		case q.parser.AtLongGet():
			n = bytes.IndexByte(q.unparsed, '\n') + 1
			q.note(&wire.Request{Op: wire.Get})
		case ok:
			q.note(&request)
		}
		if n == 0 {
			return
		}
		q.unparsed = q.unparsed[n:]
	}
}

func (q *requestScanner) note(r *wire.Request) {
	switch r.Op {
	case wire.Protocol:
		q.parser.Dialect = wire.Dialect(r.Delta)
	case wire.Quit:
		q.quit.Store(true)
	case wire.Nothing, wire.Error: // a discarded value counts as an error here, also if its request is quiet
		return
	}
	if !q.quit.Load() && !r.NoReply && !r.Meta.Quiet {
		q.awaited.Add(1)
	}
}

// A replyScanner finds error replies. It skips values, which may look like one.
type replyScanner struct {
	failed bool
	ends   int64 // lines that may end a reply

	skip    int64 // so many more bytes belong to a value
	midLine bool  // the last piece was an incomplete line
}

// scan takes the next line, or a piece of a long one.
func (r *replyScanner) scan(piece []byte) {
	midLine := r.midLine
	r.midLine = !bytes.HasSuffix(piece, []byte("\n"))
	if r.skip > 0 || midLine {
		r.skip -= min(r.skip, int64(len(piece)))
		return
	}
	words := strings.Fields(string(piece))
	if len(words) > 2 && words[0] == "ABORTED" {
		words = words[2:] // the reply of the command that has failed
	}
	if len(words) == 0 {
		return
	}
	switch words[0] {
	case "ERROR", "CLIENT_ERROR", "SERVER_ERROR", "SERVER_ERROR:":
		r.failed = true
	case "STAT":
	case "VALUE", "ITEM":
		r.skip = wire.BlockSize(piece)
	default:
		r.ends++
		r.skip = wire.BlockSize(piece)
	}
}

// printReplies prints by lines, so that a terminal's escaping does not split a character or a CRLF.
func printReplies(out io.Writer, conn net.Conn, addr string, scanner *replyScanner) error {
	replies := bufio.NewReaderSize(conn, 64<<10)
	for {
		line, readErr := replies.ReadSlice('\n')
		scanner.scan(line)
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
