package server

import (
	"errors"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/health"
	"weensydb/internal/wire"
)

// recordBackup answers backup_verified and backup_archived.
func (s *Session) recordBackup() {
	switch {
	case s.env.Cache:
		s.line(wire.ErrNoLog)
	case s.req.Op == wire.BackupVerified:
		if backups := s.env.backupRecord(); backups != nil { // the backup counts even if its time cannot be stored
			backups.NoteBackup(time.Duration(s.req.Delta) * time.Millisecond)
		}
		s.query(backend.Query{Kind: backend.RecordBackup}, func(*backend.Query) { s.line("OK") })
	default:
		identity, restorable := s.req.Compare, int64(s.req.Delta)
		s.query(backend.Query{Kind: backend.Identity}, func(q *backend.Query) {
			var err error
			if q.Database != identity {
				err = errOtherDatabase
			} else if backups := s.env.backupRecord(); backups != nil {
				err = backups.NoteArchive(restorable)
			}
			if err != nil {
				s.line("CLIENT_ERROR " + err.Error())
				return
			}
			s.line("OK")
		})
	}
}

var errOtherDatabase = errors.New("the identity is that of another database")

// backupRecord returns nil if the server keeps none.
func (e *env) backupRecord() *health.Backups {
	if e.Health == nil {
		return nil
	}
	return e.Health.Backups
}
