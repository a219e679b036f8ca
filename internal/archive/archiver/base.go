package archiver

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/wire"
)

const (
	// minLogForBase is the size of segments below which only time causes a base.
	minLogForBase = 1 << 30
	// maxBlock limits a block of a backup, which holds at most the largest item and some small ones.
	maxBlock = 513 << 20
	// Each attempt costs the server a snapshot.
	minBasePause = 2 * time.Second
	maxBasePause = 5 * time.Minute
)

// baseIsDue takes a base as due if the server's clock has moved by BaseEvery in either direction.
func (s *session) baseIsDue(h *archive.Header) bool {
	age := time.UnixMilli(h.Complete.Time).Sub(time.UnixMilli(h.Base.Began)).Abs()
	return h.Base == archive.Base{} || age >= s.BaseEvery || h.SinceBase > max(h.Base.Size, minLogForBase)
}

// takeBases starts only after this session has stored a segment, so a standby takes none.
func (s *session) takeBases(ctx context.Context) {
	for s.buffer.awaitHeader(ctx, s.baseIsDue) != nil && chans.Sleep(ctx, s.basePause) {
		s.basePause = min(max(2*s.basePause, minBasePause), maxBasePause)
		began := time.Now()
		base, err := s.takeBase(ctx)
		if ctx.Err() != nil {
			return
		} else if err != nil {
			s.update(func(s *State) { s.Failures.Bases++ })
			s.Log.Warn("cannot take a base; retrying", "after", s.basePause, "error", err)
			continue
		}
		s.basePause = 0
		s.Log.Info("stored a base", "position", base.Position, "items", base.Items, "bytes", base.Size,
			"took", time.Since(began).Round(time.Millisecond))
		s.prune(ctx)
	}
}

// takeBase returns once a stored header names the base.
func (s *session) takeBase(ctx context.Context) (archive.Base, error) {
	base, streamed, ok := s.buffer.beginBase(ctx)
	if !ok {
		return base, ctx.Err()
	}
	if err := s.uploadBase(ctx, &base); err != nil {
		return base, err
	}
	setup := s.askSetup(ctx)
	base.Stored = s.Now().UnixMilli()
	var request uint64
	if base.Position >= streamed {
		request = s.buffer.nameBase(ctx, base, setup)
	}
	if request == 0 {
		s.Store.Delete(ctx, s.database.BaseName(base)) // or else retention deletes it
		return base, errors.New("the stream of the log has not passed the backup's position without an interruption")
	}
	s.buffer.awaitStored(ctx, request)
	return base, ctx.Err()
}

// uploadBase verifies a backup on its way to the Store.
func (s *session) uploadBase(ctx context.Context, base *archive.Base) error {
	c, err := s.dial(ctx)
	if err != nil {
		return err
	}
	defer c.close()
	_, backup, err := c.Backup() // on a full disk, only the backup's end has the position
	if err != nil {
		return err
	}
	base.Size = backup.Size
	return s.database.UploadBase(ctx, base, s.Recipients, func(to io.Writer) error {
		return s.verifyBackup(bufio.NewReaderSize(io.TeeReader(shortReads{backup}, to), 256<<10), base)
	})
}

// shortReads takes at most 64 KiB at a time. A slow Store needs so long for a large read that the server would
// close the connection before the next one.
type shortReads struct{ io.Reader }

func (r shortReads) Read(to []byte) (int, error) { return r.Reader.Read(to[:min(len(to), 64<<10)]) }

// verifyBackup reads a backup to its end, and sets the Position, Time and Items of its base.
func (s *session) verifyBackup(backup io.Reader, base *archive.Base) error {
	var items atomic.Int64
	limited := io.MultiReader(wal.LimitSnapshot(backup, maxBlock), backup)
	info, meta, err := wal.ReadSnapshot(limited, "the backup", 1, func(block []byte) error {
		n, err := backend.CheckBlock(block)
		items.Add(n)
		return err
	})
	if err != nil {
		return err
	}
	image, err := store.ParseImage(meta)
	if err != nil {
		return err
	}
	if identity := wire.FormatIdentity(info.Identity); identity != s.database.Identity {
		return fmt.Errorf("the backup is of the database %s", identity)
	}
	base.Position, base.Time, base.Items = info.Position, image.Clock, items.Load()
	return nil
}
