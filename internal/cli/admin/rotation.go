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
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
)

// datedName is the time layout of the names that --keep gives. They sort by age.
const datedName = "weensydb-20060102T150405Z.backup"

// messageProtection is how long a backup can stay for its messages. Without a limit, one past backlog would keep a
// backup forever.
const messageProtection = 30 * 24 * time.Hour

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
		taken, bad := time.Parse(datedName, dated)
		if bad != nil || name >= latest || !entry.Type().IsRegular() {
			continue
		}
		path, obsolete := disk.Join(r.dir, name), false
		if rest == "" {
			keep--
			obsolete = !r.retain(path, taken, keep > 0)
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
func (r *rotation) retain(path string, taken time.Time, recent bool) bool {
	read := sync.OnceValues(func() (backupfile.Backup, error) { return readFile(path) })
	if !recent {
		protected, warning := r.protection(read, taken)
		if !protected {
			return false
		}
		if warning != "" {
			fmt.Fprintf(r.stderr, "weensydb: warning: keeping %s: %s; --keep-only deletes it\n", textio.Line(path), warning)
		}
	}
	r.kept = append(r.kept, read)
	return true
}

// protection reports whether an old backup may be the last copy of some data. It returns no warning for messages,
// because a healthy queue drains all the time.
func (r *rotation) protection(read lazyBackup, taken time.Time) (protected bool, warning string) {
	if r.unprotected {
		return false, ""
	}
	old, err := read()
	sameDatabase := func(b backupfile.Backup) bool { return b.Identity == old.Identity }
	switch {
	case backupfile.IsDamage(err), errors.Is(err, backupfile.ErrOtherFormat):
		return false, ""
	case err != nil:
		return true, "it cannot be read (" + exit.ErrorText(err) + ")"
	case !sameDatabase(r.latest) && !r.hasKept(sameDatabase):
		return true, "it is the newest backup of another database"
	case r.lastWithFarMore(old, func(b backupfile.Backup) int64 { return b.Items }):
		return true, fmt.Sprintf("it has %s, and the new backup only %d", textio.Plural(old.Items, "item", "items"), r.latest.Items)
	}
	young := time.Since(taken) <= messageProtection
	return young && r.lastWithFarMore(old, func(b backupfile.Backup) int64 { return b.Messages }), ""
}

// lastWithFarMore reports whether old has over twice the count of the latest backup, and no newer one replaces it.
func (r *rotation) lastWithFarMore(old backupfile.Backup, count func(backupfile.Backup) int64) bool {
	farLarger := func(b backupfile.Backup) bool { return count(b) > 2*count(r.latest) }
	// After two losses, the backup between them must not displace a far larger one from before the first.
	replaces := func(b backupfile.Backup) bool { return farLarger(b) && count(old) <= 2*count(b) }
	return farLarger(old) && !r.hasKept(replaces)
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
