package files

import (
	"io"
	"io/fs"
	"os"
	"syscall"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

// Input is a file opened for reading, or standard input.
type Input struct {
	io.Reader
	Name string // for people
	Size int64  // in bytes; -1: it is not known
	file *os.File
}

// OpenInput opens the named file, or standard input if the name is Standard or empty.
func OpenInput(s *session.Session, name string) (*Input, error) {
	if name == Standard || name == "" {
		in := &Input{Reader: s.Stdin, Name: "standard input", Size: -1}
		if file, ok := s.Stdin.(*os.File); ok {
			in.Size = SizeOf(file)
		}
		return in, nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, exit.Misused("%w", err)
	}
	in := &Input{file, name, SizeOf(file), file}
	if info, err := file.Stat(); err == nil && info.IsDir() {
		in.Reader = directory(name)
	}
	return in, nil
}

// Reading a directory returns EISDIR, as on Unix. Windows would only say "Incorrect function".
type directory string

func (d directory) Read([]byte) (int, error) {
	return 0, &fs.PathError{Op: "read", Path: string(d), Err: syscall.EISDIR}
}

// SizeOf returns the size of a regular file, or -1 for any other kind.
func SizeOf(file *os.File) int64 {
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return -1
	}
	return info.Size()
}

// Rereader returns an independent reader of the rest of a regular file, or nil for any other input.
func (in *Input) Rereader() io.Reader {
	file, ok := in.Reader.(*os.File)
	if !ok || in.Size < 0 {
		return nil
	}
	offset, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return nil
	}
	return io.NewSectionReader(file, offset, in.Size-offset)
}

// Close closes the file. Standard input stays open.
func (in *Input) Close() {
	if in.file != nil {
		in.file.Close() // nothing was written: its error tells nothing
	}
}
