package assembly

import (
	"weensydb/internal/engine"
	"weensydb/internal/engine/quotafile"
)

// Quotas is documented as weensydb.Quotas.
type Quotas quotafile.File

// Reload reads the file again.
func (q *Quotas) Reload() error { return q.file().Reload() }

// Warnings describes probable mistakes in the file.
func (q *Quotas) Warnings() []string { return q.file().Warnings(0) }

func (q *Quotas) file() *quotafile.File { return (*quotafile.File)(q) }

// QuotaWarnings is like Quotas.Warnings, and also compares the sizes with the memory.
func (c Config) QuotaWarnings() []string {
	c, _ = c.withTotalMemory()
	c = c.withDefaults()
	reserve := c.MaxItemSize
	return c.Quotas.file().Warnings(engine.ItemsMemory(c.Memory, c.MaxItemSize) - reserve)
}
