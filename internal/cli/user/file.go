package user

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
)

// File holds the flag that names the auth file. Commands embed it.
type File struct {
	AuthFile string `required:"" placeholder:"F" help:"The file of users."`
}

// header starts a new file. It also keeps the file from being empty, which a server rejects.
const header = "# WeensyDB users: NAME HASH RIGHTS PREFIX... Edit with 'weensydb user'."

// users is an auth file in memory. An edit keeps its comments and order.
type users struct {
	lines   []string
	entries []auth.Entry
}

func (u *users) find(name string) *auth.Entry {
	if i := slices.IndexFunc(u.entries, func(e auth.Entry) bool { return e.Name == name }); i >= 0 {
		return &u.entries[i]
	}
	return nil
}

// put replaces the line of old, or appends one if old is nil.
func (u *users) put(old *auth.Entry, line string) {
	if old == nil {
		u.lines = append(u.lines, line)
	} else {
		u.lines[old.Line-1] = line
	}
}

func (u *users) remove(e *auth.Entry) {
	if u.lines = slices.Delete(u.lines, e.Line-1, e.Line); len(u.lines) == 0 {
		u.lines = []string{header}
	}
}

func (f File) noUser(name string) error { return exit.Refused("%s has no user %q", f.AuthFile, name) }

// read parses the file. With create, a missing one has no users.
func (f File) read(create bool) (*users, error) {
	text, err := auth.ReadFile(f.AuthFile)
	if err != nil && !(create && errors.Is(err, fs.ErrNotExist)) {
		return nil, exit.Misused("--auth-file: %w", err)
	}
	if text == "" {
		text = header
	}
	u := new(users)
	for line := range strings.Lines(text) {
		u.lines = append(u.lines, strings.TrimRight(line, "\r\n"))
	}
	if u.entries, err = auth.ParseUsers(text); err != nil {
		return nil, exit.Refused("%s: %w", f.AuthFile, err)
	}
	return u, nil
}

// edit replaces the file atomically, unless change fails. The file keeps its owner and mode.
func (f File) edit(create bool, change func(*users) error) error {
	out, err := files.CreateFile(f.AuthFile, true)
	if err != nil {
		return err
	}
	unlock, err := lock(f.AuthFile + ".lock")
	if err != nil {
		return out.Finish(err)
	}
	defer unlock()
	return out.Finish(f.rewrite(out.File, create, change))
}

func (f File) rewrite(out *os.File, create bool, change func(*users) error) error {
	u, err := f.read(create)
	if err != nil {
		return err
	}
	if err := change(u); err != nil {
		return err
	}
	text := strings.Join(u.lines, "\n") + "\n"
	if len(text) > auth.MaxFile {
		return exit.Refused("%s would exceed the limit of %d MiB", f.AuthFile, auth.MaxFile>>20)
	}
	if info, err := os.Stat(f.AuthFile); err == nil {
		if err := errors.Join(disk.CopyOwner(out, info), out.Chmod(info.Mode().Perm())); err != nil {
			return exit.Refused("cannot keep the owner and mode of %s: %w", f.AuthFile, err)
		}
	}
	_, err = out.WriteString(text)
	return err
}

// lockWait is how long an edit waits for others to finish.
const lockWait = 10 * time.Second

// lock serializes edits by creating a file, so that concurrent ones do not lose each other's changes.
func lock(name string) (unlock func(), err error) {
	for deadline := time.Now().Add(lockWait); ; time.Sleep(10 * time.Millisecond) {
		file, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		switch {
		case err == nil:
			file.Close()
			return func() { os.Remove(name) }, nil
		case !errors.Is(err, fs.ErrExist):
			return nil, exit.Refused("%w", err)
		}
		if info, err := os.Stat(name); time.Now().After(deadline) || err == nil && time.Since(info.ModTime()) > lockWait {
			return nil, exit.Refused("%s exists: remove it if no other 'weensydb user' is running", name)
		}
	}
}
