package memcached

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"weensydb/internal/base/textio"
)

func pidLine() string { return fmt.Sprintln(os.Getpid()) }

func writePIDFile(name string) error { return replaceFile(name, pidLine()) }

// replaceFile replaces the file atomically. It never writes through a link, and never
// replaces anything but a regular file.
func replaceFile(name, text string) error {
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", name)
	}
	file, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*")
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	if err = errors.Join(err, file.Chmod(0o644), file.Close()); err == nil {
		err = os.Rename(file.Name(), name)
	}
	if err != nil {
		os.Remove(file.Name())
	}
	return err
}

// removePIDFile removes the file unless another process has replaced it.
func removePIDFile(name string) {
	if text, _ := textio.ReadFile(name, 64); text == pidLine() {
		os.Remove(name)
	}
}
