// Package logstream is the client of "watch log", which streams the records of a database's log
// (docs/dev/formats.md#the-log-stream), and of the backups that their replay begins from.
package logstream

import (
	"bufio"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"weensydb/internal/backend/logpage"
	"weensydb/internal/base/binread"
	"weensydb/internal/wire"
)

// A Record is a record of the log. Data is a store.Record as bytes, and Shard is 0 without shards.
type Record = logpage.Record

// A Cursor is a place in the stream.
type Cursor struct {
	Position uint64
	Proof    []byte // opaque, at most 1,481 bytes; every later release accepts it
}

// Shards returns the number of shards whose logs the stream reads after c, or 0 if shards are not enabled.
func (c Cursor) Shards() int {
	parsed, err := logpage.ParseCursor(c.Position, c.Proof)
	if err != nil || len(parsed.Marks) == 1 && parsed.Marks[0].Group == 0 {
		return 0
	}
	return len(parsed.Marks)
}

// Status describes the end of the log.
type Status struct {
	Identity string
	Position uint64

	// Clock is the lowest of the shard leaders' clocks, in Unix ms. Every write that was acknowledged before it
	// is at or before Position. Unless a clock goes back, every later record has at least this time.
	Clock int64

	RetainedLog int64 // bytes; the lowest among the leaders

	// Instance identifies the process of a single server, or of shard 0's leader. It tells a server from one on a
	// copy of its directory, but it also changes with a restart or a failover.
	Instance uint64
}

// A Page has all records after the previous page, up to its Cursor, ordered by position and then by shard.
// Without records it reports progress. The records are valid until the next call of Next.
type Page struct {
	Records []Record
	Cursor  Cursor
}

// After any other error than these, another attempt on a new connection may succeed.
var (
	// ErrGap means that the log no longer has a cursor, or has another history or identity.
	ErrGap = errors.New("the log cannot be continued")

	// ErrRefused means that waiting will not help.
	ErrRefused = errors.New("the server refuses to stream its log")
)

// A Conn is a connection to a server. It is not safe for concurrent use. After Watch has succeeded, only Next
// may be called, and after an error the connection must be closed.
type Conn struct {
	socket socket
	in     *bufio.Reader

	position uint64 // of the last page
	data     []byte
	records  []Record
}

// New takes a connection on which TLS and the login are done. timeout limits the silence of the server, which
// sends a page at least every second. To cancel a call, close conn.
func New(conn net.Conn, timeout time.Duration) *Conn {
	c := &Conn{socket: socket{conn, timeout}}
	c.in = bufio.NewReaderSize(&c.socket, 16<<10)
	return c
}

// Status returns a position that a stream of Watch will reach, with the server's clock.
func (c *Conn) Status() (Status, error) {
	line, err := c.ask("watch log status")
	if err != nil {
		return Status{}, err
	}
	var s Status
	_, err = fmt.Sscanf(line, "LOG %s %d %d %d %x", &s.Identity, &s.Position, &s.Clock, &s.RetainedLog, &s.Instance)
	if err != nil {
		return Status{}, errorOf(line)
	}
	return s, nil
}

// Watch starts the stream after a cursor, or with nil at the current position, and returns the starting cursor.
// Unless identity is empty, another database is ErrGap.
func (c *Conn) Watch(identity string, after *Cursor) (Cursor, error) {
	request := "watch log"
	if after != nil {
		if _, err := logpage.ParseCursor(after.Position, after.Proof); err != nil {
			return Cursor{}, fmt.Errorf("%w: %w", ErrGap, err)
		}
		request += fmt.Sprintf(" after %d %s", after.Position, base64.RawURLEncoding.EncodeToString(after.Proof))
	}
	line, err := c.ask(request)
	if err != nil {
		return Cursor{}, err
	}
	c.position = 0
	page, err := c.readPage(line)
	if err != nil {
		return Cursor{}, err
	}
	start, err := logpage.ParseCursor(page.Cursor.Position, page.Cursor.Proof)
	if err != nil || len(page.Records) > 0 || after != nil && start.Position != after.Position {
		return Cursor{}, errMalformed
	}
	if found := wire.FormatIdentity(start.Identity); identity != "" && found != identity {
		return Cursor{}, fmt.Errorf("%w: the server has the database %s, not %s", ErrGap, found, identity)
	}
	return page.Cursor, nil
}

// Next waits for the next page of the stream.
func (c *Conn) Next() (Page, error) {
	line, err := c.readLine()
	if err != nil {
		return Page{}, err
	}
	return c.readPage(line)
}

var errMalformed = errors.New("the server sent a malformed page of its log")

// readPiece is how much of a page is allocated ahead of the bytes that have arrived.
const readPiece = 1 << 20

// readPage reads the rest of the page that begins with line.
func (c *Conn) readPage(line string) (Page, error) {
	var page Page
	var size uint64
	var proof string
	_, err := fmt.Sscanf(line, "PAGE %d %d %s", &page.Cursor.Position, &size, &proof)
	if err != nil {
		return Page{}, errorOf(line)
	}
	page.Cursor.Proof, err = base64.RawURLEncoding.DecodeString(proof)
	if err != nil || page.Cursor.Position < c.position {
		return Page{}, errMalformed
	}
	for c.data = c.data[:0]; uint64(len(c.data)) < size; {
		have := len(c.data)
		n := int(min(size-uint64(have), readPiece))
		c.data = slices.Grow(c.data, n)[:have+n]
		if _, err := io.ReadFull(c.in, c.data[have:]); err != nil {
			return Page{}, err
		}
	}
	if err := c.readLineEnd(); err != nil {
		return Page{}, err
	}
	c.records = c.records[:0]
	for data := (binread.Reader{Rest: c.data}); data.More(); {
		r := logpage.TakeRecord(&data)
		if data.Bad || r.Position <= c.position || r.Position > page.Cursor.Position {
			return Page{}, errMalformed
		}
		c.records = append(c.records, r)
	}
	c.position, page.Records = page.Cursor.Position, c.records
	return page, nil
}

// ask sends a request, and returns the first line of the reply.
func (c *Conn) ask(request string) (string, error) {
	if err := c.send(request); err != nil {
		return "", err
	}
	return c.readLine()
}

func (c *Conn) send(request string) error {
	if err := c.socket.conn.SetWriteDeadline(time.Now().Add(c.socket.timeout)); err != nil {
		return err
	}
	_, err := io.WriteString(c.socket.conn, request+"\r\n")
	return err
}

// readLine returns a line without its end. The size of the buffer limits it.
func (c *Conn) readLine() (string, error) {
	line, err := c.in.ReadSlice('\n')
	return strings.TrimRight(string(line), "\r\n"), err
}

func (c *Conn) readLineEnd() error {
	line, err := c.readLine()
	if err == nil && line != "" {
		return errors.New("the server sent more data than it had announced")
	}
	return err
}

// advice has the replies that waiting does not change.
var advice = map[string]string{
	wire.ErrUnknown:         "it is too old; upgrade it",
	logpage.OldFormatReply:  "the cluster's format is older than 7; run 'weensydb cluster upgrade'",
	wire.ErrWatchNoLog:      "it is a cache, which has no log",
	wire.ErrNoLog:           "it is a cache, which has no log",
	wire.ErrDenied:          "the user lacks the admin right",
	wire.ErrUnauthenticated: "it requires a login; give a user with the admin right",
	wire.ErrNoDump:          "it was started with dumps disabled",
}

// errorOf returns the error for an unexpected line.
func errorOf(line string) error {
	if cause, ok := strings.CutPrefix(line, wire.ErrCompacted+": "); ok {
		return fmt.Errorf("%w: %s", ErrGap, cause)
	}
	if cause, ok := advice[line]; ok {
		return fmt.Errorf("%w: %s", ErrRefused, cause)
	}
	return fmt.Errorf("the server replied %.200q", line)
}

// errClosed replaces io.EOF, which a reader would take for a regular end.
var errClosed = errors.New("the server closed the connection")

// A socket limits the time of each read.
type socket struct {
	conn    net.Conn
	timeout time.Duration
}

func (s *socket) Read(b []byte) (int, error) {
	if err := s.conn.SetReadDeadline(time.Now().Add(s.timeout)); err != nil {
		return 0, err
	}
	n, err := s.conn.Read(b)
	switch {
	case errors.Is(err, io.EOF):
		err = errClosed
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("the server sent nothing for %v: %w", s.timeout, os.ErrDeadlineExceeded)
	}
	return n, err
}
