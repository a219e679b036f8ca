package cli

import (
	"os"
	"path/filepath"
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil/clitest"
)

// browsedDir returns a directory with only the files that the file managers of macOS and Windows leave.
func browsedDir(t *testing.T) string {
	dir := t.TempDir()
	for _, name := range []string{".DS_Store", "._.DS_Store", "._control", ".localized", "Thumbs.db", "desktop.ini"} {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte("metadata"), 0o600))
	}
	return dir
}

func TestBrowsedDirectoryIsEmpty(t *testing.T) {
	t.Parallel()
	says(t, exit.CodeOK, "lab grade", "lab", "exercise", "lamport", browsedDir(t))
	check(t, archive.Ensure(t.Context(), archive.Dir(browsedDir(t))))
	clitest.OpenIn(t, browsedDir(t))

	restored := browsedDir(t)
	clitest.Succeed(t, "", "restore", clitest.InputFile(t, emptyBackupAfter(t, 0)), restored)
	clitest.Succeed(t, "", "verify", restored)
	clitest.OpenIn(t, restored)
}
