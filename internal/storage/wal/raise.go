package wal

import "weensydb/internal/storage/stablehook"

// The format versions of files with records that releases before 0.6.0 cannot read. The layout is that of version 1.
const (
	raisedVersion       = 4 // of a control file or a snapshot; it also allows what extendedVersion does
	raisedMemberVersion = 5 // of a member's snapshot
)

func init() { stablehook.RaiseLog = func(l stablehook.Log) { l.(*Log).raise() } }

// raise implements stablehook.RaiseLog. The writer updates the control file before it writes the next batch.
func (l *Log) raise() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.raised = true
}

// raise implements stablehook.RaiseSnapshot.
func (w *SnapshotWriter) raise() error {
	w.header.raised = true
	_, err := w.file.WriteAt(w.header.encode(), 0)
	return w.note(err)
}

func (h snapshotHeader) version() uint32 {
	switch {
	case !h.raised:
		return versionOf(h.member)
	case h.member:
		return raisedMemberVersion
	}
	return raisedVersion
}
