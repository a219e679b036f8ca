package storage

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"strings"

	"weensydb/internal/disk"
	"weensydb/internal/textio"
)

// A side file is a small file beside the log: one line of JSON, and one with its CRC-32 in hexadecimal.

const maxSideFile = 64 << 10 // bytes

func sideFileText(line string) string {
	return fmt.Sprintf("%s\n%08x\n", line, crc32.ChecksumIEEE([]byte(line)))
}

// readSideFile returns the zero value if the file is missing.
func readSideFile[T any](dir, name string) (v T, err error) {
	path := disk.Join(dir, name)
	text, err := textio.ReadFile(path, maxSideFile)
	if errors.Is(err, fs.ErrNotExist) {
		return v, nil
	}
	if err != nil {
		return v, fmt.Errorf("%s: %w", path, err)
	}
	if line, _, _ := strings.Cut(text, "\n"); text != sideFileText(line) || json.Unmarshal([]byte(line), &v) != nil {
		return v, fmt.Errorf("%s is damaged. Check the disk, then %s", path, rejoinAdvice)
	}
	return v, nil
}

// writeSideFile replaces the file atomically and durably.
func writeSideFile[T any](dir, name string, v T) error {
	line, _ := json.Marshal(v) // it has only numbers and strings
	path := disk.Join(dir, name)
	f, err := os.OpenFile(path+".tmp", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(sideFileText(string(line)))
	if err = cmp.Or(err, f.Sync(), f.Close()); err == nil {
		err = disk.Rename(f.Name(), path)
	}
	if err != nil {
		os.Remove(f.Name())
		return err
	}
	return disk.SyncDir(dir)
}
