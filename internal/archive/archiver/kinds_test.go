package archiver

import (
	"bytes"
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/kindtest"
	"weensydb/internal/wire"
)

func TestArchiverVerifiesEveryKind(t *testing.T) {
	kindtest.CheckVerifier(t, func(t *testing.T, r *store.Record) error {
		image := store.Image{Position: 1}
		header := wal.Backup{Identity: 1, Position: 1, Positions: 1, Meta: image.AppendTo(nil)}
		var backup bytes.Buffer
		err := wal.WriteBackup(&backup, header, func(write func([]byte) error) error {
			return write(store.AppendItem(nil, 1, r))
		})
		testutil.Must(t, err)
		s := &session{database: &archive.Database{Identity: wire.FormatIdentity(1)}}
		return s.verifyBackup(&backup, new(archive.Base))
	})
}
