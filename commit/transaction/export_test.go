package transaction

import "weensydb/internal/storage/wal"

// On returns c with its log on fs.
func (c Config) On(fs wal.FS) Config {
	c.fs = fs
	return c
}
