package cli

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/testutil"
)

// TestCreateFile: what is not a regular file is left alone, and a link leads to where it did.
func TestCreateFile(t *testing.T) {
	dir := testutil.SocketDir(t)
	target, link, socket := filepath.Join(dir, "target"), filepath.Join(dir, "link"), filepath.Join(dir, "socket")
	if err := os.WriteFile(target, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("target", link); err != nil {
		testutil.Lacks(t, "the right to create symbolic links: "+err.Error())
	}
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, err := files.CreateFile(socket, true); exit.Code(err) != exit.CodeUsage || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("a socket: %v", err)
	}
	file, err := files.CreateFile(link, true)
	if err != nil {
		t.Fatal(err)
	}
	file.WriteString("new")
	if err := file.Finish(nil); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(target); string(text) != "new" {
		t.Errorf("behind the link is %q, %v", text, err)
	}
	if to, err := os.Readlink(link); to != "target" {
		t.Errorf("the link leads to %q, %v", to, err)
	}
}
