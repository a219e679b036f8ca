//go:build unix

package listen

import (
	"io/fs"
	"os"
	"testing"
)

func TestUnixMode(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, mode := range []fs.FileMode{0o600, 0o770, 0o777} { // narrower and wider than a usual umask
		l, err := UnixMode("socket", mode)
		if err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat("socket"); err != nil || info.Mode().Perm() != mode {
			t.Errorf("%v, %v; want mode %v", info, err, mode)
		}
		l.Close()
	}
}
