package wal

import (
	"io"
)

// A Backup has all of a backup except its blocks.
type Backup struct {
	Identity       uint64
	Position       uint64
	Positions, IDs uint64 // the highest numbers that may have been issued
	Meta           []byte

	// Claimed is the time, in Unix ms, from which a restore counts the age of Positions and IDs. With 0, it
	// takes the clock in Meta.
	Claimed int64
}

// RestoredNumbers is SnapshotInfo.RestoredNumbers for the numbers of b.
func (b Backup) RestoredNumbers() (position, id uint64) {
	info := SnapshotInfo{Positions: b.Positions, IDs: b.IDs, claimed: b.Claimed}
	return info.RestoredNumbers()
}

// WriteBackup writes a backup without a log. produce passes the blocks to its argument. The footer is missing
// after any error.
func WriteBackup(to io.Writer, b Backup, produce func(block func(raw []byte) error) error) error {
	w := beginBackup(to, b.Identity, b.Claimed)
	if err := produce(w.block); err != nil {
		return err
	}
	_, err := w.finishWith(footer{position: b.Position, positions: b.Positions, ids: b.IDs}, b.Meta)
	return err
}

// CopyBackup copies a backup, and replaces its meta by the result of edit. The copy keeps the checksums of
// the blocks, which are not verified. Errors refer to the backup by name.
func CopyBackup(to io.Writer, from io.Reader, name string, edit func(meta []byte) ([]byte, error)) error {
	r, header, err := newStreamReader(from, name)
	if err != nil {
		return damageOf(name, err)
	}
	if header.member {
		return errMemberSnapshot
	}
	w := beginBackup(to, header.identity, header.claimed)
	if err := w.copyBlocks(r, header); err != nil {
		return damageOf(name, err)
	}
	meta, err := edit(r.meta)
	if err != nil {
		return err
	}
	_, err = w.finishWith(footer{position: r.footer.position, positions: r.footer.positions, ids: r.footer.ids}, meta)
	return err
}

// beginBackup returns the writer of a backup that belongs to no Log.
func beginBackup(to io.Writer, identity uint64, claimed int64) *SnapshotWriter {
	header := snapshotHeader{identity: identity, salt: random(), claimed: claimed}
	return &SnapshotWriter{file: &sequentialFile{to, header.encode()}, header: header, at: snapshotHeaderSize, number: 1}
}
