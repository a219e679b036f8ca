package wal

import (
	"io"

	"weensydb/internal/storage/stablehook"
)

func init() { stablehook.WriteBackup, stablehook.CopyBackup = writeBackup, copyBackup }

// writeBackup implements stablehook.WriteBackup.
func writeBackup(to io.Writer, b stablehook.Backup, produce func(block func(raw []byte) error) error) error {
	w := beginBackup(to, b.Identity, b.Claimed)
	if err := produce(w.block); err != nil {
		return err
	}
	_, err := w.finishWith(footer{position: b.Position, positions: b.Positions, ids: b.IDs}, b.Meta)
	return err
}

// copyBackup implements stablehook.CopyBackup.
func copyBackup(to io.Writer, from io.Reader, name string, edit func(meta []byte) ([]byte, error)) error {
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
