package wal

// The format versions of files with records that releases before 0.6.0 cannot read. The layout is that of version 1.
const (
	RaisedVersion       = 4 // of a control file or a snapshot; it also allows what extendedVersion does
	raisedMemberVersion = 5 // of a member's snapshot
)

// NotesVersion is the format version of files that releases before 0.8.0 cannot read: a control file whose log may have
// the notes of stamped writes, or a snapshot with an appendix. It allows all that the earlier versions do.
const NotesVersion = 6

// Raise gives the control file at least a version, before any record that is appended later is written. It does not block.
func (l *Log) Raise(version uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.version = max(l.version, version)
}

// RaiseSnapshot gives a snapshot or a backup the version that releases before 0.6.0 refuse. block is the function
// that takes its blocks. The request is an empty block, so it passes through whatever checks or forwards them.
// In a stream, it must precede all others.
func RaiseSnapshot(block func(raw []byte) error) error { return block(nil) }

// raise handles the request of RaiseSnapshot.
func (w *SnapshotWriter) raise() error {
	w.header.raised = true
	return w.note(w.writeHeader())
}

func (h snapshotHeader) version() uint32 {
	switch {
	case !h.raised:
		return versionOf(h.member)
	case h.member:
		return raisedMemberVersion
	}
	return RaisedVersion
}
