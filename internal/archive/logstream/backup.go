package logstream

import (
	"fmt"
	"io"
	"time"

	"weensydb/internal/clients/backupreply"
)

// snapshotWait is how long the server may be silent before a backup, if the timeout is shorter. It writes a
// snapshot first.
const snapshotWait = time.Hour

// A Backup is the body of a reply. It ends with io.EOF only after the last byte of that, and the connection can
// then be used again.
type Backup struct {
	io.Reader
	Size int64 // in bytes; 0 if the server does not know it yet
}

// Backup requests a backup, and returns its position. The caller verifies the bytes.
func (c *Conn) Backup() (position uint64, body *Backup, err error) {
	if err := c.send(backupreply.WithProgress("backup stream", snapshotWait)); err != nil {
		return 0, nil, err
	}
	timeout := c.socket.timeout
	c.socket.timeout = max(timeout, snapshotWait)
	line, err := c.readLine()
	for err == nil && line == backupreply.Progress {
		line, err = c.readLine()
	}
	c.socket.timeout = timeout
	if err != nil {
		return 0, nil, err
	}
	var size int64
	_, err = fmt.Sscanf(line, "BACKUP %d %d", &position, &size)
	if err != nil || size < 0 {
		return 0, nil, errorOf(line)
	}
	return position, &Backup{backupreply.NewBody(c.in, size), size}, nil
}
