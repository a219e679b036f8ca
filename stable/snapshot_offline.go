package stable

import (
	"io"

	"weensydb/internal/core/stablehook"
)

func init() { stablehook.WriteBackup, stablehook.CopyBackup = writeBackup, copyBackup }

// writeBackup implements stablehook.WriteBackup.
func writeBackup(to io.Writer, b stablehook.Backup, produce func(block func(raw []byte) error) error) error {
	w, err := beginBackup(to, b.Identity, b.Claimed)
	if err != nil {
		return err
	}
	err = produce(func(raw []byte) error {
		_, err := w.append(raw, 0)
		return err
	})
	if err != nil {
		return err
	}
	_, err = w.finishWith(footer{position: b.Position, positions: b.Positions, ids: b.IDs}, b.Meta)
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
	w, err := beginBackup(to, header.identity, header.claimed)
	if err != nil {
		return err
	}
	if err := w.copyBlocks(to, r); err != nil {
		return damageOf(name, err)
	}
	meta, err := edit(r.meta)
	if err != nil {
		return err
	}
	_, err = w.finishWith(footer{position: r.footer.position, positions: r.footer.positions, ids: r.footer.ids}, meta)
	return err
}

// beginBackup writes the header of a backup that belongs to no Log.
func beginBackup(to io.Writer, identity uint64, claimed int64) (*SnapshotWriter, error) {
	header := snapshotHeader{identity: identity, salt: random(), claimed: claimed}
	_, err := to.Write(header.encode())
	return &SnapshotWriter{file: sequentialFile{to}, header: header, at: snapshotHeaderSize, number: 1}, err
}
