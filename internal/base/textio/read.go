// Package textio reads the files that users write, within limits, formats messages, and makes
// arbitrary bytes safe to print.
package textio

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/docker/go-units"
)

// A LimitError reports input that is larger than this many bytes.
type LimitError int

func (e LimitError) Error() string {
	return fmt.Sprintf("input has more than %d bytes (the limit is %s)", int(e), units.BytesSize(float64(e)))
}

// ReadBytes reads all of r unchanged, or fails with a LimitError. An oversized
// regular file is refused without being read.
func ReadBytes(r io.Reader, limit int) ([]byte, error) {
	known := remaining(r)
	if known > int64(limit) {
		return nil, LimitError(limit)
	}
	// Separate chunks keep the cost of a refusal at limit bytes; a growing slice doubles it.
	var chunks [][]byte
	for total, size := 0, int(known)+4096; ; size = min(2*size, 4<<20) {
		chunk := make([]byte, min(size, limit+1-total))
		n, err := io.ReadFull(r, chunk)
		chunks, total = append(chunks, chunk[:n]), total+n
		switch {
		case total > limit:
			return nil, LimitError(limit)
		case err == nil:
		case err != io.EOF && err != io.ErrUnexpectedEOF:
			return nil, err
		case len(chunks) == 1:
			return chunks[0], nil
		default:
			return bytes.Join(chunks, nil), nil
		}
	}
}

// remaining returns the unread size of a regular file, and 0 for other readers.
func remaining(r io.Reader) int64 {
	file, ok := r.(*os.File)
	if !ok {
		return 0
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return 0
	}
	offset, _ := file.Seek(0, io.SeekCurrent)
	return max(0, info.Size()-offset)
}

// ReadText reads at most limit bytes and decodes them as NewReader does.
func ReadText(r io.Reader, limit int) (string, error) {
	raw, err := ReadBytes(r, limit)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(NewReader(bytes.NewReader(raw)))
	return string(text), err
}

// ReadFile is ReadText for a named file in a format that has no CR within values. In a
// file without any LF, it converts CR to LF.
func ReadFile(name string, limit int) (string, error) {
	file, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer file.Close()
	return ReadFileFrom(file, limit)
}

// ReadFileFrom is ReadFile for the content of a file.
func ReadFileFrom(r io.Reader, limit int) (string, error) {
	text, err := ReadText(r, limit)
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	return text, err
}
