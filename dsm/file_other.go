//go:build !linux

package dsm

import (
	"os"
	"runtime"
)

func localDir() string {
	if runtime.GOOS == "windows" {
		return os.TempDir()
	}
	return "/tmp" // on macOS, each user has another TempDir
}

func allocate(file *os.File, size int64) error { return file.Truncate(size) }
