package dsm

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
)

// reportRights becomes another user, and prints which operations are denied.
func reportRights(c localConfig) error {
	if err := errors.Join(syscall.Setgroups(nil), syscall.Setgid(c.User), syscall.Setuid(c.User)); err != nil {
		return err
	}
	_, read := AttachLocal(c.Name, ReadOnly)
	_, write := AttachLocal(c.Name, ReadWrite)
	for _, err := range []error{read, write, RemoveLocal(c.Name)} {
		if errors.Is(err, fs.ErrPermission) {
			fmt.Print("-")
		} else if err == nil {
			fmt.Print("+")
		}
	}
	fmt.Println()
	return nil
}

func TestLocalPermissions(t *testing.T) {
	t.Parallel()
	for perm, readWriteRemove := range map[fs.FileMode]string{0o600: "---", 0o644: "+--", 0o666: "++-"} {
		_, name := newLocal(t, 1, perm)
		info, err := os.Stat(localPath(name))
		if must(t, err); info.Mode() != perm {
			t.Errorf("the mode is %v, want %v", info.Mode(), perm)
		}
		if os.Geteuid() == 0 {
			localChild.Start(t, localConfig{Name: name, User: 65534}).Expect(t, readWriteRemove)
		}
	}
}

func TestLocalOtherFiles(t *testing.T) {
	_, target := newLocal(t, 1, 0o600)
	for what, create := range map[string]func(path string) error{
		"symbolic link": func(path string) error { return os.Symlink(localPath(target), path) },
		"FIFO":          func(path string) error { return syscall.Mkfifo(path, 0o600) },
		"directory":     func(path string) error { return os.Mkdir(path, 0o700) },
	} {
		name := "test-" + rand.Text()
		must(t, create(localPath(name)))
		if _, err := AttachLocal(name, ReadOnly); err == nil {
			t.Errorf("a %s was attached", what)
		}
		must(t, RemoveLocal(name))
	}
}

func TestLocalWithoutSpace(t *testing.T) {
	var stat syscall.Statfs_t
	if must(t, syscall.Statfs(localDir(), &stat)); stat.Blocks == 0 {
		testutil.Lacks(t, "a size limit on "+localDir())
	}
	name := "test-" + rand.Text()
	_, err := CreateLocal(name, int(stat.Blocks+1)*int(stat.Bsize), 0o600)
	wantError(t, "CreateLocal", err, syscall.ENOSPC)
	wantError(t, "RemoveLocal", RemoveLocal(name), fs.ErrNotExist)
}
