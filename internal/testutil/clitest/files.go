package clitest

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"
	"unicode/utf16"

	"weensydb/internal/textio"
)

// InputFile returns the name of a temporary file with the given content.
func InputFile(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "input")
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// Encodings convert text to the encodings with a byte order mark that input files may
// have.
var Encodings = map[string]func(string) string{
	"UTF-8": func(s string) string { return textio.BOM + s },
	"UTF-16": func(s string) string {
		b, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(textio.BOM+s)))
		return string(b)
	},
}

// Pipe returns a pipe that is closed when the test ends.
func Pipe(t *testing.T) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); w.Close() })
	return r, w
}
