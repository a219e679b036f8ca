package logstream

import (
	"fmt"
)

// ReportRestorable tells the server the newest time, in Unix ms, to which the archive can restore the database
// with an identity. With 0, it withdraws earlier reports.
func (c *Conn) ReportRestorable(identity string, restorable int64) error {
	line, err := c.ask(fmt.Sprintf("backup_archived %s %d", identity, restorable))
	if err != nil || line == "OK" {
		return err
	}
	return errorOf(line)
}
