package storage

import (
	"weensydb/internal/engine"
	"weensydb/internal/health"
)

// NewBackups returns the member's record of backups, which is kept in its directory.
func (s *Storage) NewBackups(c engine.Config) *health.Backups {
	return engine.NewBackups(c, s.dir, s.identity.Cluster)
}
