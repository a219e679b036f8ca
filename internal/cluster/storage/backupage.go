package storage

import (
	"weensydb/internal/backend/health"
	"weensydb/internal/engine"
)

// NewBackups returns the member's record of backups, which is kept in its directory.
func (s *Storage) NewBackups(c engine.Config) *health.Backups {
	return engine.NewBackups(c, s.dir, s.identity.Cluster)
}
