package archiver

import (
	"context"
	"errors"

	"weensydb/internal/archive"
)

func (s *session) prune(ctx context.Context) {
	h := s.buffer.awaitHeader(ctx, func(*archive.Header) bool { return true })
	if h == nil {
		return
	}
	old := archive.Cutoff{Server: h.Complete.Time - s.Keep.Milliseconds(), Archiver: s.Now().Add(-s.Keep).UnixMilli()}
	switch deleted, err := s.database.Prune(ctx, old); {
	case ctx.Err() != nil:
	case errors.Is(err, archive.ErrHold):
		s.Log.Warn("retention has not finished", "error", err)
	case err != nil:
		s.update(func(s *State) { s.Failures.Retention++ })
		s.Log.Warn("retention has not finished", "error", err)
	default:
		s.update(func(s *State) { s.Failures.Retention = 0 })
		if deleted > 0 {
			s.Log.Info("deleted old bases and their segments", "bases", deleted)
		}
	}
}
