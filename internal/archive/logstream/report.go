package logstream

import (
	"fmt"

	"weensydb/internal/wire"
)

// ReportRestorable tells the server the newest time, in Unix ms, to which the archive can restore the database
// with an identity. With 0, it withdraws earlier reports. A server before 0.6.0 gives ErrRefused.
func (c *Conn) ReportRestorable(identity string, restorable int64) error {
	line, err := c.ask(fmt.Sprintf("backup_archived %s %d", identity, restorable))
	switch {
	case err != nil || line == "OK":
		return err
	case line == wire.ErrUnknown:
		return fmt.Errorf("%w: it is older than 0.6.0", ErrRefused)
	}
	return errorOf(line)
}
