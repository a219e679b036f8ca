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

func TestCreateFileRefusesASocket(t *testing.T) {
	socket := filepath.Join(testutil.SocketDir(t), "socket")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, err := files.CreateFile(socket, true); exit.Code(err) != exit.CodeUsage || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("a socket: %v", err)
	}
}

func TestCreateFileKeepsALink(t *testing.T) {
	dir := t.TempDir()
	target, link := filepath.Join(dir, "target"), filepath.Join(dir, "link")
	if err := os.WriteFile(target, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	testutil.Symlink(t, "target", link)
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
