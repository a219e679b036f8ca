package files

import (
	"io"
	"io/fs"
	"os"
)

// The reader of a pipe does not see the writer's exit code, and no bytes at all are a valid export of an empty
// database. A command that fails therefore leaves something in a pipe that is neither a backup nor an export.

const (
	// BackupMagic is the start of every backup.
	BackupMagic = "weensySN"
	// FailureStart is the start of what MarkFailure writes.
	FailureStart = "\nFAILED:"
)

// MarkFailure ends the output of a failed backup or export, if that goes to a pipe.
func MarkFailure(stdout io.Writer) {
	if isPipe(stdout) {
		io.WriteString(stdout, FailureStart+" weensydb has not completed this output\n") // the reader may have gone
	}
}

// beginBackup returns the writer of a backup. A pipe gets the first bytes at once, so that even a
// killed process leaves a truncated backup.
func beginBackup(stdout io.Writer) (io.Writer, error) {
	if !isPipe(stdout) {
		return stdout, nil
	}
	n, err := io.WriteString(stdout, BackupMagic)
	return &skippingWriter{to: stdout, skip: n}, err
}

// isPipe includes the sockets that some shells and remote sessions use as pipes.
func isPipe(w io.Writer) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0
}

// A skippingWriter discards its first bytes.
type skippingWriter struct {
	to   io.Writer
	skip int
}

func (w *skippingWriter) Write(p []byte) (int, error) {
	skipped := min(w.skip, len(p))
	w.skip -= skipped
	n, err := w.to.Write(p[skipped:])
	return skipped + n, err
}
