// Package backupfile reads and verifies backups, from a file or from a running server.
package backupfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync/atomic"

	"weensydb/internal/backend"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/session"
	"weensydb/internal/engine"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// A BlockReader consumes a block with backend.ReadBlock, and returns the results of that. Blocks are read
// concurrently, in no order.
type BlockReader func(block []byte) (items int64, err error)

// Read verifies a whole backup and passes its blocks to readBlock. Errors refer to the backup by name.
func Read(source io.Reader, name string, readBlock BlockReader) (b Backup, err error) {
	if source, err = RefuseOtherFormats(source, name); err != nil {
		return b, err
	}
	var items, messages atomic.Int64
	info, meta, err := wal.ReadSnapshot(engine.LimitBlocks(source), name, Workers(), func(block []byte) error {
		n, err := readBlock(block)
		items.Add(n)
		if err == nil {
			n, err = countMessages(block)
			messages.Add(n)
		}
		return err
	})
	b.SnapshotInfo, b.Items, b.Messages = info, items.Load(), messages.Load()
	if info.Member {
		err = info.CheckRestorable() // it says that this is not a backup
	} else if err == nil {
		b.Image, err = store.ParseImage(meta)
	}
	return b, Explain(name, err)
}

// countMessages counts the ready, leased and delayed messages of a block.
func countMessages(block []byte) (n int64, err error) {
	err = backend.EachRecord(block, func(_ uint64, r *store.Record) error {
		if kind := r.Effects[0].Kind; kind == store.Kind(lock.Sent) || kind == store.Kind(lock.Enqueued) {
			n++
		}
		return nil
	})
	return n, err
}

// ReadFile is Read for a file or the standard input, and shows its progress.
func ReadFile(s *session.Session, shown *progress.Progress, path string, readBlock BlockReader) (Backup, error) {
	in, err := files.OpenInput(s, path)
	if err != nil {
		return Backup{}, err
	}
	defer in.Close()
	defer shown.End()
	source := shown.Reader(in, in.Size)
	b, err := Read(bufio.NewReaderSize(source, 256<<10), in.Name, readBlock)
	b.Name = in.Name
	return b, err
}

// Explain wraps an error that indicates corruption in a Damage, and returns others
// unchanged.
func Explain(name string, err error) error {
	if !IsDamage(err) {
		return err
	}
	return &exit.Failure{Code: exit.CodeRefused, Err: &Damage{name, err}}
}

// Damage is the error for a corrupt backup.
type Damage struct {
	Name  string
	cause error
}

func (d *Damage) Error() string { return d.Name + " is damaged: " + d.Where() }
func (d *Damage) Unwrap() error { return d.cause }

// Where describes the corruption and its offset, without the backup's name.
func (d *Damage) Where() string {
	var damage *wal.DamageError
	if errors.As(d.cause, &damage) {
		return fmt.Sprintf("at byte %d: %s", damage.Offset, damage.Reason)
	}
	return d.cause.Error()
}

// Backup summarizes a backup that has been read.
type Backup struct {
	wal.SnapshotInfo
	Image           store.Image
	Items, Messages int64
}

// Contents returns the number of items as text, and that of the messages if there are any.
func (b *Backup) Contents() string {
	text := textio.Plural(b.Items, "item", "items")
	if b.Messages > 0 {
		text += " and " + textio.Plural(b.Messages, "message", "messages")
	}
	return text
}

// Workers returns the number of goroutines that verify and decode blocks.
func Workers() int { return runtime.GOMAXPROCS(0) }

// IsDamage reports whether err indicates corrupt data.
func IsDamage(err error) bool {
	return errors.As(err, new(*wal.DamageError)) || errors.Is(err, store.ErrRecord)
}
