package backupfile

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/backupreply"
	"weensydb/internal/wire"
)

// Download requests a backup from the server and reads it as Read does. If to is not
// nil, it receives a copy of the bytes.
func Download(s *session.Session, c *remote.Client, to io.Writer, readBlock BlockReader) (Backup, error) {
	stop := c.CloseOnInterrupt()
	defer stop()
	r, err := c.AskSnapshot("backup stream", wire.ReplyBackup)
	if err != nil {
		return Backup{}, err
	}
	size := int64(r.Number)
	bytes := body{c, backupreply.NewBody(taker{c}, size)}
	bar := progress.NewBar("receiving", s.Stderr) // no lines, which cron would mail after each backup
	source := bar.Reader(bytes, cmp.Or(size, -1))
	if to != nil {
		source = io.TeeReader(source, to)
	}
	b, err := Read(bufio.NewReaderSize(source, 256<<10), "the backup from "+c.Addr, readBlock)
	bar.End()
	if err == nil {
		_, err = io.Copy(io.Discard, bytes) // the line end
	}
	if err != nil {
		c.Broken = true // nobody knows where the next reply begins
	}
	return b, err
}

// A taker reads the bytes that follow a reply.
type taker struct{ client *remote.Client }

func (t taker) Read(to []byte) (int, error) { return t.client.Take(to) }

// A body gives the errors of a reply their exit codes.
type body struct {
	client *remote.Client
	reply  io.Reader
}

func (b body) Read(to []byte) (int, error) {
	n, err := b.reply.Read(to)
	if cut, ok := errors.AsType[*backupreply.CutError](err); ok {
		return n, b.lost(cut)
	}
	if errors.Is(err, backupreply.ErrTrailing) {
		return n, exit.Unreachable("%s: %w", b.client.Addr, err)
	}
	return n, err
}

// lost says that the bytes end too early. What there is of them is no backup.
func (b body) lost(cut *backupreply.CutError) error {
	c, err := b.client, cut.Err
	switch {
	case errors.Is(err, net.ErrClosed):
		return exit.Refused("interrupted after %s bytes", cut.Progress())
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("the server sent nothing for %v", c.Timeout)
	case errors.Is(err, io.EOF):
		err = errors.New("the server closed the connection")
	}
	return exit.Unreachable("%s: received only %s bytes: %w", c.Addr, cut.Progress(), remote.Cause(err))
}
