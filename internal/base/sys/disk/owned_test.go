package disk

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOpenOwnedAcceptsOnlyZeros(t *testing.T) {
	const size = 8 << 20 // of which the first 2 MiB are written, and the rest is a hole
	for _, foreignAt := range []int64{-1, 0, 1024, 1<<20 + 1, 5 << 20, size - 1} {
		path := filepath.Join(t.TempDir(), "file")
		f, err := os.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		f.Write(make([]byte, 2<<20))
		f.Truncate(size)
		f.WriteAt([]byte{1}, foreignAt)
		f.Close()
		o, err := OpenOwned(path, "magic", "file")
		if blank := foreignAt < 0; (err == nil) != blank || o.Blank != blank {
			t.Errorf("with data at byte %d: blank %t, error %v", foreignAt, o.Blank, err)
		}
		if err == nil {
			o.Close()
		}
	}
}
