package wal

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"weensydb/internal/testutil"
)

func TestBackupIsCompressedWhileThatSavesSpace(t *testing.T) {
	const size = 16 << 10
	good, poor := make([]byte, size), make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(poor[size/25:])
	for _, c := range []struct{ poor, good, minPercent, maxPercent int }{
		{0, 200, 0, 2},
		{200, 0, 99, 101},
		{20, 180, 10, 25},
	} {
		blocks := append(slices.Repeat([][]byte{poor}, c.poor), slices.Repeat([][]byte{good}, c.good)...)
		var backup bytes.Buffer
		testutil.Must(t, WriteBackup(&backup, Backup{}, func(write func([]byte) error) error {
			for _, block := range blocks {
				testutil.Must(t, write(block))
			}
			return nil
		}))
		if percent := 100 * backup.Len() / (len(blocks) * size); percent < c.minPercent || percent > c.maxPercent {
			t.Errorf("%+v: the backup has %d%% of the size of its blocks", c, percent)
		}
		var got []byte
		_, _, err := ReadSnapshot(&backup, "backup", 1, func(raw []byte) error {
			got = append(got, raw...)
			return nil
		})
		if err != nil || !bytes.Equal(got, slices.Concat(blocks...)) {
			t.Errorf("%+v: the blocks differ: %v", c, err)
		}
	}
}
