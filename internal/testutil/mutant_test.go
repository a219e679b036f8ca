package testutil

import (
	"path/filepath"
	"testing"
)

func TestOverlaysCombine(t *testing.T) {
	kept, patched := filepath.Join(t.TempDir(), "kept.go"), filepath.Join(t.TempDir(), "patched.go")
	outer := WriteOverlay(t, map[string]string{kept: "outer", patched: "outer"})
	t.Setenv("GOFLAGS", "-overlay="+outer)
	inner := WriteOverlay(t, map[string]string{patched: ReadSource(t, patched) + " and inner"})
	t.Setenv("GOFLAGS", "-overlay="+inner)
	for path, want := range map[string]string{kept: "outer", patched: "outer and inner"} {
		if got := ReadSource(t, path); got != want {
			t.Errorf("%s has %q, want %q", path, got, want)
		}
	}
}
