package wal

import (
	"bytes"
	"io"
)

// Joined is one backup that is made of the blocks of several, which have no meta.
type Joined struct {
	Identity uint64
	Position uint64 // it is also the highest one claimed
	IDs      uint64
	Meta     []byte

	parts  []io.Reader
	blocks int64 // bytes
}

// Add adds a backup of size bytes. It is not read before Write.
func (j *Joined) Add(part io.Reader, size int64) {
	j.parts, j.blocks = append(j.parts, io.LimitReader(part, size)), j.blocks+size-leastSnapshotSize
}

// Size returns how many bytes Write writes.
func (j *Joined) Size() int64 { return leastSnapshotSize + j.blocks + int64(len(j.Meta)) }

// Write writes the backup, whose footer is missing unless all parts are complete. The blocks keep
// their compression and their checksums. Only the first part may be SnapshotInfo.Raised.
func (j *Joined) Write(to io.Writer) error {
	w := beginBackup(to, j.Identity, 0)
	for _, part := range j.parts {
		r, header, err := newStreamReader(part, "a part of the backup")
		if err != nil {
			return err
		}
		if err := w.copyBlocks(r, header); err != nil {
			return err
		}
	}
	_, err := w.finishWith(footer{position: j.Position, positions: j.Position, ids: j.IDs}, j.Meta)
	return err
}

// copyBlocks renumbers the blocks of another snapshot, which has that header. It omits an appendix.
func (w *SnapshotWriter) copyBlocks(r *blockReader, header snapshotHeader) error {
	if header.raised {
		if err := w.raise(); err != nil {
			return err
		}
	}
	b := make([]byte, blockHeaderSize)
	for stored := new(bytes.Buffer); ; {
		h, more, err := r.next(stored)
		if !more {
			return err
		}
		if header.appendix.at != 0 && r.at > header.appendix.at {
			continue
		}
		b = append(b[:blockHeaderSize], stored.Bytes()...)
		at, _, err := w.place(&h, b)
		if err == nil {
			_, err = w.file.WriteAt(b, at)
		}
		if err != nil {
			return err
		}
	}
}
