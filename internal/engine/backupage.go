package engine

import (
	"io"

	"weensydb/internal/backend/health"
	"weensydb/internal/storage/wal"
)

// backupAgeName is the file beside the log that holds a health.BackupRecord. Earlier releases ignore it.
const backupAgeName = "backup-age"

// NewBackups returns the record of backups for the log with an identity in dir.
func NewBackups(c Config, dir wal.FS, identity uint64) *health.Backups {
	config := health.BackupConfig{Limit: c.MaxBackupAge, Identity: identity, Now: c.Now, Logger: c.Logger}
	config.Save = func(data []byte) error { return ReplaceFile(dir, backupAgeName, data) }
	if c.MaxBackupAge > 0 {
		config.Saved = readSmallFile(dir, backupAgeName)
	}
	return health.NewBackups(config)
}

// NewBackups returns the record of backups for a single node that was opened with c, or nil for a cache.
func (l *Local) NewBackups(c Config) *health.Backups {
	if l.cache {
		return nil
	}
	return NewBackups(c, l.lastBackup.dir, l.lastBackup.identity)
}

// readSmallFile returns as much of the start of a file as it can read.
func readSmallFile(dir wal.FS, name string) []byte {
	file, err := dir.Open(name)
	if err != nil {
		return nil
	}
	defer file.Close()
	const maxSize = 1 << 10 // bytes
	data, _ := io.ReadAll(io.NewSectionReader(file, 0, maxSize))
	return data
}
