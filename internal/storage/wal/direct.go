package wal

import (
	"errors"
	"os"

	"weensydb/internal/base/sys/disk"
)

// An anchor is the header of the newest batch that begins before the log's last block. A direct write
// rewrites that block from memory, so a header in it could reappear after another program has replaced
// the segment by an older copy. An anchor cannot, and the monitor checks it too.
type anchor struct {
	segment uint64
	header  excerpt
}

// advance is called with the header of each batch, in order.
func (a *anchor) advance(segment uint64, header excerpt) {
	if header.offset/disk.DirectBlock < align(header.batchEnd())/disk.DirectBlock {
		*a = anchor{segment, header}
	}
}

// Open returns a segment as a segmentFile.
func (w *watchedDir) Open(name string) (File, error) {
	if _, isSegment := segmentNumber(name); !isSegment {
		return w.dir.Open(name)
	}
	f, err := openRegular(w.locate(name), os.O_RDWR)
	if err != nil {
		return nil, err
	}
	return &segmentFile{diskFile: diskFile{f}, dir: w}, nil
}

// A segmentFile makes each write durable at once, with a disk.Appender, if its directory asks for
// direct writes and the system supports them. Sync then has nothing left to do. On other file systems,
// it uses a disk.Syncer.
//
// An Appender pads a write with zeros. That is harmless, because a segment is written only at the end
// of the log, or to replace a torn tail with zeros.
type segmentFile struct {
	diskFile
	dir *watchedDir

	// These belong to the writer.
	appender *disk.Appender
	syncer   *disk.Syncer
	tried    bool // to create one of them
	synced   bool // since the last Sync, only the appender has written
}

func (f *segmentFile) WriteAt(b []byte, at int64) (int, error) {
	if f.dir.direct && !f.tried {
		f.appender, f.tried = disk.NewAppender(f.File), true
		if f.appender == nil {
			f.syncer = disk.NewSyncer(f.File)
		}
	}
	if f.appender != nil {
		if done, err := f.appender.Write(b, at, f.dir.blocking); err != nil {
			return 0, err
		} else if done {
			return len(b), nil
		}
		f.synced = false
	}
	return f.diskFile.WriteAt(b, at)
}

func (f *segmentFile) Sync() error {
	if f.synced {
		return nil
	}
	if f.syncer != nil && !f.dir.blocking {
		if done, err := f.syncer.Sync(); done {
			return f.afterSync(err)
		}
	}
	err := f.diskFile.Sync()
	if err == nil && f.appender != nil {
		f.synced = true
	}
	return err
}

func (f *segmentFile) Close() (err error) {
	if f.appender != nil {
		err = f.appender.Close()
		f.appender, f.synced = nil, false
	}
	if f.syncer != nil {
		err = f.syncer.Close()
		f.syncer = nil
	}
	return errors.Join(err, f.diskFile.Close())
}
