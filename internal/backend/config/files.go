package config

import (
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config/quotafile"
)

// Quotas is documented as weensydb.Quotas.
type Quotas quotafile.File

// Reload reads the file again.
func (q *Quotas) Reload() error { return q.file().Reload() }

// Warnings describes probable mistakes in the file.
func (q *Quotas) Warnings() []string { return q.file().Warnings(0) }

func (q *Quotas) file() *quotafile.File { return (*quotafile.File)(q) }

// QuotaWarnings is like Quotas.Warnings, and also compares the sizes with the memory.
func (c Settings) QuotaWarnings() []string {
	c, _ = c.withTotalMemory()
	c = c.WithDefaults()
	reserve := c.MaxItemSize
	return c.Quotas.file().Warnings(ItemsMemory(c.Memory, c.MaxItemSize) - reserve)
}

// Security is documented as weensydb.Security.
type Security auth.Guard

// Reload reads the files again.
func (s *Security) Reload() error { return s.guard().Reload() }

// Warnings returns what an operator should know about the files.
func (s *Security) Warnings() []string { return s.guard().Warnings() }

func (s *Security) guard() *auth.Guard { return (*auth.Guard)(s) }
