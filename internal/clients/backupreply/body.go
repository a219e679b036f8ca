// Package backupreply reads the bytes that follow the first line of the reply to "backup stream".
package backupreply

import (
	"errors"
	"fmt"
	"io"
	"math"

	"weensydb/internal/storage/wal"
)

// ErrTrailing means that the line end does not follow the backup.
var ErrTrailing = errors.New("unexpected data after the backup")

// A CutError reports that the connection has failed within a backup.
type CutError struct {
	Received int64 // bytes
	Size     int64 // as announced; 0 if unknown
	Err      error // of the connection
}

// Progress returns "N" or "N of SIZE".
func (e *CutError) Progress() string {
	if e.Size == 0 {
		return fmt.Sprint(e.Received)
	}
	return fmt.Sprint(e.Received, " of ", e.Size)
}

func (e *CutError) Error() string {
	return fmt.Sprintf("received only %s bytes of the backup: %v", e.Progress(), e.Err)
}

// NewBody returns a reader of a backup of the announced size. With 0, which a server with a full disk
// announces, the backup ends with its footer. The reader returns io.EOF only after it has taken the line end
// that completes the reply. A failure of conn is a *CutError.
func NewBody(conn io.Reader, size int64) io.Reader {
	b := &body{conn: connection{source: conn, size: size}}
	b.backup = io.LimitReader(&b.conn, size)
	if size == 0 {
		b.backup = wal.LimitSnapshot(&b.conn, math.MaxInt64) // it allocates no block
	}
	return b
}

type body struct {
	conn   connection
	backup io.Reader
	err    error // of all further reads
}

func (b *body) Read(to []byte) (n int, err error) {
	if b.err != nil {
		return 0, b.err
	}
	n, b.err = b.backup.Read(to)
	if b.err == io.EOF {
		b.err = b.takeLineEnd()
	}
	return n, b.err
}

// takeLineEnd returns io.EOF if it succeeds.
func (b *body) takeLineEnd() error {
	var end [2]byte
	if _, err := io.ReadFull(b.conn.source, end[:]); err != nil {
		return b.conn.cut(err)
	}
	if string(end[:]) != "\r\n" {
		return ErrTrailing
	}
	return io.EOF
}

// A connection counts bytes, and never returns io.EOF.
type connection struct {
	source         io.Reader
	received, size int64
}

func (c *connection) Read(to []byte) (int, error) {
	n, err := c.source.Read(to)
	c.received += int64(n)
	if err != nil && n == 0 {
		return 0, c.cut(err)
	}
	return n, nil
}

func (c *connection) cut(err error) error { return &CutError{c.received, c.size, err} }
