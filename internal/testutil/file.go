package testutil

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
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

// Symlink creates a symbolic link. On Windows, which lets only administrators and Developer Mode do that, it calls
// Lacks if it cannot.
func Symlink(t testing.TB, target, link string) {
	t.Helper()
	err := os.Symlink(target, link)
	if err == nil {
		_, err = os.Lstat(link) // Wine reports success, and creates nothing
	}
	if err != nil && runtime.GOOS == "windows" {
		Lacks(t, "the right to create symbolic links: "+err.Error())
	}
	Must(t, err)
}

// Arguments splits a command line at spaces, except for those in the path of the temporary directory. On Windows, that
// path includes the user's name.
func Arguments(line string) []string {
	const placeholder = "\x00TEMP\x00"
	temp := filepath.Clean(os.TempDir())
	words := strings.Fields(strings.ReplaceAll(line, temp, placeholder))
	for i, word := range words {
		words[i] = strings.ReplaceAll(word, placeholder, temp)
	}
	return words
}
