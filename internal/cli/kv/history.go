package kv

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"path/filepath"

	"github.com/reeflective/readline"

	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/cli/files"
)

// Limits of the prompt's history file, in bytes.
const (
	maxHistory     = 1 << 20
	maxHistoryLine = bufio.MaxScanTokenSize // readline ignores everything from a longer line on
)

// historyFile creates or trims the prompt's history file and returns its path. The file
// may hold values, so only its owner can read it.
func historyFile() (string, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "weensydb", "history")
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", err
	}
	recent, trimmed, err := recentHistory(path)
	if err != nil || !trimmed {
		return path, err
	}
	file, err := files.CreateFile(path, true)
	if err != nil {
		return "", err
	}
	_, err = file.Write(recent)
	return path, file.Finish(err)
}

// recentHistory returns the newest lines that fit the limits, and whether there are others.
func recentHistory(path string) (recent []byte, trimmed bool, err error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil {
		return nil, false, err
	}
	defer file.Close()
	size := max(0, files.SizeOf(file))
	start := max(0, size-maxHistory)
	tail, err := io.ReadAll(io.NewSectionReader(file, start, size-start))
	if start > 0 { // the first line is incomplete
		_, tail, _ = bytes.Cut(tail, []byte("\n"))
	}
	for line := range bytes.Lines(tail) {
		if len(line) <= maxHistoryLine {
			recent = append(recent, line...)
		}
	}
	return recent, int64(len(recent)) < size, err
}

// discreetHistory omits the lines in which a user has tried to give a password.
type discreetHistory struct{ readline.History }

var loginAttempt = lazyregexp.New(`(?i)^\s*auth\s|\s--password`)

func (h discreetHistory) Write(line string) (int, error) {
	if loginAttempt().MatchString(line) {
		return h.Len(), nil
	}
	return h.History.Write(line)
}
