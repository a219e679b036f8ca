package testutil

import (
	"path/filepath"
	"testing"
)

// putIntoGOFLAGS uses a relative path, because that of the temporary directory may contain spaces.
func putIntoGOFLAGS(t *testing.T, overlay string) {
	t.Chdir(filepath.Dir(overlay))
	t.Setenv("GOFLAGS", "-overlay="+filepath.Base(overlay))
}

func TestOverlaysCombine(t *testing.T) {
	kept, patched := filepath.Join(t.TempDir(), "kept.go"), filepath.Join(t.TempDir(), "patched.go")
	outer := WriteOverlay(t, map[string]string{kept: "outer", patched: "outer"})
	putIntoGOFLAGS(t, outer)
	inner := WriteOverlay(t, map[string]string{patched: ReadSource(t, patched) + " and inner"})
	putIntoGOFLAGS(t, inner)
	for path, want := range map[string]string{kept: "outer", patched: "outer and inner"} {
		if got := ReadSource(t, path); got != want {
			t.Errorf("%s has %q, want %q", path, got, want)
		}
	}
}
