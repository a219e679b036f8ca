package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/testutil/clitest"
)

// edit runs a user command on file, and wants an exit code and a text in its output.
func edit(t *testing.T, file, stdin, line string, code int, want string) {
	t.Helper()
	o := clitest.Invoke(t, stdin, append(strings.Fields("user "+line), "--auth-file", file)...)
	if o.Code != code || !strings.Contains(o.Stdout+o.Stderr, want) || strings.Contains(o.Stdout+o.Stderr, "hunter2") {
		t.Errorf("user %s: %+v; want code %d and %q", line, o, code, want)
	}
}

func logIn(t *testing.T, file, name, password string) *auth.User {
	t.Helper()
	g, err := auth.Load(auth.Files{AuthFile: file})
	if err != nil {
		t.Fatal(err)
	}
	return g.Authenticate(context.Background(), "", name, password)
}

func read(file string) string {
	text, _ := os.ReadFile(file)
	return string(text)
}

func TestEdit(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "users")
	edit(t, file, "\ufeffhunter2 x\r\n", "add shop --prefix shop: --prefix a,b", 0, "added shop: read,write on prefix shop: a,b\n")
	if info, _ := os.Stat(file); info.Mode().Perm() != 0o600 && runtime.GOOS != "windows" || strings.Contains(read(file), "hunter2") {
		t.Errorf("mode %v, text %q", info.Mode(), read(file))
	}
	os.WriteFile(file, []byte(read(file)+"# the last line"), 0)
	os.Chmod(file, 0o640)
	edit(t, file, "", "add root --rights admin,read --no-password", 0, "added root: read,admin on all keys (certificate only)\n")

	hash := strings.Fields(strings.Split(read(file), "\n")[1])[1]
	edit(t, file, "hunter2 x", "add shop --rights read", 0, "updated shop: read on prefix shop: a,b\n")
	if !strings.HasPrefix(hash, "$argon2id$v=19$m=19456,t=2,p=1$") || !strings.Contains(read(file), hash) {
		t.Errorf("the same password has a new hash: %s", read(file))
	}
	edit(t, file, "new\n", "add shop", 0, "updated shop: read on prefix shop: a,b\n")
	edit(t, file, "", "add shop --keep-password --prefix c", 0, "updated shop: read on prefix c\n")
	edit(t, file, "", "add other --keep-password", 1, "no user")
	if logIn(t, file, "shop", "new") == nil || strings.Contains(read(file), hash) {
		t.Error("the password has not changed")
	}
	edit(t, file, "", "add shop --prefix * --no-password", 0, "read on all keys")
	edit(t, file, "", "list", 0, "shop: read on all keys (certificate only)\nroot: ")
	edit(t, file, "", "list root --json", 0, "[\n"+`{"name":"root","rights":["read","admin"],"prefixes":[],"password":false}`+"\n]")

	edit(t, file, "", "remove shop", 0, "removed shop\n")
	edit(t, file, "", "remove root", 0, "removed root\n")
	if info, _ := os.Stat(file); info.Mode().Perm() != 0o640 && runtime.GOOS != "windows" || !strings.HasSuffix(read(file), ".\n# the last line\n") {
		t.Errorf("mode %v, text %q", info.Mode(), read(file))
	}
}

func TestMistakesChangeNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "users")
	edit(t, file, "", "list", 2, "--auth-file")
	edit(t, file, "", "remove a", 2, "--auth-file")
	edit(t, file, "", "add a --no-password --prefix a:", 0, "added")
	before := read(file)
	edit(t, file, "", "add b", 2, "1 to 256 bytes")
	edit(t, file, strings.Repeat("hunter2", 1000), "add b", 2, "standard input")
	edit(t, file, "hunter2\nhunter2\n", "add b", 2, "one line")
	edit(t, file, "hunter2", "add b:c", 2, "invalid user name")
	edit(t, file, "hunter2", "add b --rights=", 2, "unknown right")
	edit(t, file, "hunter2", "add b --prefix=", 2, "invalid prefix") // an unset shell variable must not mean all keys
	edit(t, file, "hunter2", "add b --prefix b:*", 2, "not a pattern")
	edit(t, file, "hunter2", "add a --rights admin", 2, "whole database")
	edit(t, file, "", "remove b", 1, `no user "b"`)
	edit(t, file, "", "list b", 1, `no user "b"`)

	os.WriteFile(file+".lock", nil, 0o600)
	os.Chtimes(file+".lock", time.Time{}, time.Now().Add(-time.Hour))
	edit(t, file, "", "remove a", 1, "remove it if no other")
	os.Remove(file + ".lock")
	if left, _ := os.ReadDir(dir); read(file) != before || len(left) != 1 {
		t.Errorf("%q, beside %v", read(file), left)
	}

	os.WriteFile(file, []byte("a:hunter2\n"), 0o600)
	edit(t, file, "", "add b --no-password", 1, "line 1: expected a name")
}

func TestConcurrentEdits(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "users")
	var edits sync.WaitGroup
	for i := range 8 {
		edits.Go(func() { edit(t, file, "", fmt.Sprint("add --no-password u", i), 0, "added") })
	}
	edits.Wait()
	if entries, err := auth.ParseUsers(read(file)); len(entries) != 8 || err != nil {
		t.Errorf("%v: %s", err, read(file))
	}
}
