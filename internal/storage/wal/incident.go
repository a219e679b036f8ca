package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"weensydb/internal/base/errs"
	"weensydb/internal/base/sys/disk"
)

// incidentName is the file in which a Log notes that another program has changed its files.
// Recovery alone cannot tell an older copy from a crash, or an emptied directory from a new one.
// If the directory itself is gone, the note is beside it, as DIR.incident.
const incidentName = "incident"

const incidentHeader = "log %x\nposition %d\n" // followed by the cause

// An incident is such a note. On a full disk the file may be empty, and only its path is known.
type incident struct {
	path     string
	identity uint64
	position uint64 // of the last record that was synced
	cause    string
}

// unknownPosition is that of an incident whose loss no position describes.
const unknownPosition = math.MaxUint64

// failChanged fails the Log because its files have changed, and leaves a note for the next Open.
func (l *Log) failChanged(cause error) {
	l.fail(cause)
	l.mu.Lock()
	position := l.lastRecord
	l.mu.Unlock()
	l.noteIncident(cause, position)
}

// MarkDamaged records that the log lacks records that it once had, which its user has learned
// elsewhere. Open then refuses the directory, until the file that its error names is removed.
// It does nothing with Options.FS.
func (l *Log) MarkDamaged(cause error) {
	if l.watched != nil {
		l.noteIncident(cause, unknownPosition)
	}
}

func (l *Log) noteIncident(cause error, position uint64) {
	l.noted.Do(func() {
		l.mu.Lock()
		text := fmt.Sprintf(incidentHeader+"%v\n", l.control.identity, position, cause)
		l.mu.Unlock()
		if err := l.watched.writeIncident(text); err != nil {
			l.options.Logger.Error("cannot record the change; the next start may not detect the loss of acknowledged writes", "err", err)
		}
	})
}

func (d dir) incidentPaths() (inside, beside string) {
	return d.locate(incidentName), strings.TrimRight(filepath.FromSlash(d.path), string(filepath.Separator)) + "." + incidentName
}

func (w *watchedDir) writeIncident(text string) error {
	path, beside := w.incidentPaths()
	if w.checkDirectory() != nil {
		lock, err := readOnly{w.dir}.Lock()
		switch {
		case errors.Is(err, ErrInUse): // a new database has been started there
			return nil
		case err == nil:
			defer lock.Close()
		default:
			path = beside
		}
	}
	f, err := openRegular(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if disk.IsFull(err) {
		err = nil // the empty file stops the next Open too
	}
	return errors.Join(err, f.Sync(), f.Close(), disk.SyncDir(disk.Parent(path)))
}

// incidents returns the notes about the log in d.
func (d dir) incidents() (found []incident) {
	inside, beside := d.incidentPaths()
	for _, path := range []string{inside, beside} {
		f, err := openRegular(path, os.O_RDONLY)
		if err != nil {
			continue
		}
		b, _ := io.ReadAll(io.LimitReader(f, 8<<10))
		f.Close()
		n, rest := incident{path: path}, strings.NewReader(string(b))
		if _, err := fmt.Fscanf(rest, incidentHeader, &n.identity, &n.position); err == nil && strings.HasSuffix(string(b), "\n") {
			n.cause = strings.Join(strings.Fields(string(b[len(b)-rest.Len():])), " ")
		}
		if n.cause != "" || len(b) == 0 || path == inside { // beside the directory, it may be another program's
			found = append(found, n)
		}
	}
	return found
}

// checkIncidents returns an error unless the log has all that was synced before the incidents.
// last is the position of its last record; identity is 0 if there is no log.
func checkIncidents(incidents []incident, identity, last uint64) error {
	for _, n := range incidents {
		var loss string
		switch {
		case n.cause == "":
			loss = "how far the log had come could not be recorded"
		case identity == 0:
			loss = "the log is missing"
		case identity != n.identity:
			loss = "the directory now holds another log"
		case n.position == unknownPosition:
			loss = "the log is incomplete"
		case last < n.position:
			loss = fmt.Sprintf("the log had reached position %d, and now ends at %d", n.position, last)
		default:
			continue
		}
		cause := cmp.Or(n.cause, "its files were changed while in use")
		reason := fmt.Sprintf("the last run stopped because %s: %s", cause, loss)
		// Unlike other damage, the operator can overrule it.
		message := fmt.Sprintf("stable: %s. Nothing was changed. Acknowledged writes may be lost: put the original files "+
			"back or restore a backup; to accept the loss and start with what is there, remove %s", reason, n.path)
		return errs.Detail(&DamageError{File: n.path, Reason: reason}, message)
	}
	return nil
}

// removeIncidents removes notes that no longer apply.
func removeIncidents(incidents []incident) error {
	for _, n := range incidents {
		if err := ignoreMissing(os.Remove(n.path)); err != nil {
			return err
		}
		if err := disk.SyncDir(disk.Parent(n.path)); err != nil {
			return err
		}
	}
	return nil
}
