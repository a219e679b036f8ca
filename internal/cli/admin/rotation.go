package admin

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/sys/disk"
	"weensydb/internal/textio"
)

// datedName is the time layout of the names that --keep gives. They sort by age.
const datedName = "weensydb-20060102T150405Z.backup"

// A rotation deletes the old backups of a directory, after a new one has been added.
type rotation struct {
	dir         string
	latest      backupfile.Backup
	unprotected bool // only the age of a backup counts
	stderr      io.Writer

	kept []lazyBackup // without the latest
}

// A lazyBackup reads and verifies a file at its first call.
type lazyBackup func() (backupfile.Backup, error)

// prune deletes the oldest dated backups, so that keep remain beside the protected ones, and the temporary
// files of killed runs. It ignores names after latest, which are due to a wrong clock or a concurrent run.
// Otherwise they would displace recent backups, and two runs could delete each other's.
func (r *rotation) prune(latest string, keep int) error {
	entries, err := os.ReadDir(r.dir)
	for _, entry := range slices.Backward(entries) {
		name := entry.Name()
		dated, rest := name[:min(len(name), len(datedName))], name[min(len(name), len(datedName)):]
		if _, bad := time.Parse(datedName, dated); bad != nil || name >= latest || !entry.Type().IsRegular() {
			continue
		}
		path, obsolete := disk.Join(r.dir, name), false
		if rest == "" {
			keep--
			obsolete = !r.retain(path, keep > 0)
		} else { // a temporary file that is older than a deleted backup belongs to no running command
			obsolete = keep < 1 && strings.HasSuffix(rest, ".tmp")
		}
		if obsolete {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}

// retain reports whether a backup stays. It is called for each, from the newest to the oldest.
func (r *rotation) retain(path string, recent bool) bool {
	read := sync.OnceValues(func() (backupfile.Backup, error) { return readFile(path) })
	if !recent {
		reason := r.protection(read)
		if reason == "" {
			return false
		}
		fmt.Fprintf(r.stderr, "weensydb: warning: keeping %s: %s; --keep-only deletes it\n", textio.Line(path), reason)
	}
	r.kept = append(r.kept, read)
	return true
}

// protection returns why an old backup may be the last copy of some data, or "".
func (r *rotation) protection(read lazyBackup) string {
	if r.unprotected {
		return ""
	}
	old, err := read()
	sameDatabase := func(b backupfile.Backup) bool { return b.Identity == old.Identity }
	farLarger := func(b backupfile.Backup) bool { return b.Items > 2*r.latest.Items }
	// After two flushes, the backup between them must not displace a far larger one from before the first.
	replaces := func(b backupfile.Backup) bool { return farLarger(b) && old.Items <= 2*b.Items }
	switch {
	case backupfile.IsDamage(err), errors.Is(err, backupfile.ErrOtherFormat):
		return ""
	case err != nil:
		return "it cannot be read (" + exit.ErrorText(err) + ")"
	case !sameDatabase(r.latest) && !r.hasKept(sameDatabase):
		return "it is the newest backup of another database"
	case farLarger(old) && !r.hasKept(replaces):
		return fmt.Sprintf("it has %s, and the new backup only %d", textio.Plural(old.Items, "item", "items"), r.latest.Items)
	}
	return ""
}

// hasKept reports whether a newer backup is intact and matches. The closest in age is the most likely one.
func (r *rotation) hasKept(matches func(backupfile.Backup) bool) bool {
	for _, read := range slices.Backward(r.kept) {
		if b, err := read(); err == nil && matches(b) {
			return true
		}
	}
	return false
}

func readFile(path string) (backupfile.Backup, error) {
	file, err := os.Open(path)
	if err != nil {
		return backupfile.Backup{}, err
	}
	defer file.Close()
	return backupfile.Read(file, path, backend.CheckBlock)
}
