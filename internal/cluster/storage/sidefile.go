package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/engine"
	"weensydb/internal/storage/wal"
)

// A side file is a small file beside the log: one line of JSON, and one with its CRC-32 in hexadecimal.

const maxSideFile = 64 << 10 // bytes

func sideFileText(line string) string {
	return fmt.Sprintf("%s\n%08x\n", line, crc32.ChecksumIEEE([]byte(line)))
}

// readSideFile returns the zero value if the file is missing.
func readSideFile[T any](dir wal.FS, name string) (v T, err error) {
	path := dir.Path(name)
	f, err := dir.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return v, nil
	}
	if err != nil {
		return v, fmt.Errorf("%s: %w", path, err)
	}
	defer f.Close()
	text, err := textio.ReadText(io.NewSectionReader(f, 0, math.MaxInt64), maxSideFile)
	if err != nil {
		return v, fmt.Errorf("%s: %w", path, err)
	}
	if line, _, _ := strings.Cut(text, "\n"); text != sideFileText(line) || json.Unmarshal([]byte(line), &v) != nil {
		return v, fmt.Errorf("%s is damaged. Check the disk, then %s", path, rejoinAdvice)
	}
	return v, nil
}

// writeSideFile replaces the file atomically and durably.
func writeSideFile[T any](dir wal.FS, name string, v T) error {
	line, _ := json.Marshal(v) // it has only numbers and strings
	return engine.ReplaceFile(dir, name, []byte(sideFileText(string(line))))
}
