package testutil

import (
	"os"
	"path/filepath"
	"testing"
)

// TempFile returns the name of a temporary file with the given content.
func TempFile(t testing.TB, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "input")
	Must(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

// Pipe returns a pipe that is closed when the test ends.
func Pipe(t testing.TB) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	Must(t, err)
	t.Cleanup(func() { r.Close(); w.Close() })
	return r, w
}
