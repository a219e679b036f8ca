package backupfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"os"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/stable"
	"weensydb/wire"
)

// Download requests a backup from the server and reads it as Read does. If to is not
// nil, it receives a copy of the bytes.
func Download(s *session.Session, c *remote.Client, to io.Writer, each EachBlock) (Backup, error) {
	stop := c.CloseOnInterrupt()
	defer stop()
	r, err := c.Ask([]byte("backup stream\r\n"), wire.ReplyBackup) // earlier servers ignore the option
	if err != nil {
		return Backup{}, err
	}
	bar := progress.New("receiving", s.Stderr, slog.New(slog.DiscardHandler))
	size := int64(r.Number)
	bytes := &body{client: c, left: size, size: size}
	var source io.Reader = &progress.Counter{Source: bytes, Total: size, Show: bar.Show}
	if size == 0 { // the server's disk is full: the backup ends with its footer
		bytes.left, bytes.size = unknownSize, unknownSize
		source = &progress.Counter{Source: stable.LimitSnapshot(bytes, maxBackupBlock), Total: -1, Show: bar.Show}
	}
	if to != nil {
		source = io.TeeReader(source, to)
	}
	b, err := Read(bufio.NewReaderSize(source, 256<<10), "the backup from "+c.Addr, each)
	bar.End()
	if err == nil {
		err = bytes.end()
	}
	if err != nil {
		c.Broken = true // nobody knows where the next reply begins
	}
	return b, err
}

const unknownSize = math.MaxInt64

// A body is the bytes that follow a reply, and the line end after them.
type body struct {
	client *remote.Client
	left   int64
	size   int64
}

func (b *body) Read(to []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	n, err := b.client.Take(to[:min(int64(len(to)), b.left)])
	b.left -= int64(n)
	if err != nil && b.left > 0 {
		return n, b.lost(err)
	}
	return n, nil
}

// lost says that the bytes end too early. What there is of them is no backup.
func (b *body) lost(err error) error {
	c := b.client
	received := fmt.Sprint(b.size - b.left)
	if b.size != unknownSize {
		received += fmt.Sprint(" of ", b.size)
	}
	switch {
	case errors.Is(err, net.ErrClosed):
		return exit.Refused("interrupted after %s bytes", received)
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("the server sent nothing for %v", c.Timeout)
	case errors.Is(err, io.EOF):
		err = errors.New("the server closed the connection")
	}
	return exit.Unreachable("%s: received only %s bytes: %w", c.Addr, received, remote.Cause(err))
}

// end takes the line end.
func (b *body) end() error {
	var line [2]byte
	for n := 0; n < len(line); {
		k, err := b.client.Take(line[n:])
		if n += k; k == 0 && err != nil {
			return b.lost(err)
		}
	}
	if string(line[:]) != "\r\n" {
		return exit.Unreachable("%s: unexpected data after the backup", b.client.Addr)
	}
	return nil
}
