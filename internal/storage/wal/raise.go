package wal

// The format versions of files with records that releases before 0.6.0 cannot read. The layout is that of version 1.
const (
	raisedVersion       = 4 // of a control file or a snapshot; it also allows what extendedVersion does
	raisedMemberVersion = 5 // of a member's snapshot
)

// Raise gives the control file version 4, before any record that is appended later is written. It does not block.
func (l *Log) Raise() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.raised = true
}

// RaiseSnapshot gives a snapshot or a backup the version that releases before 0.6.0 refuse. block is the function
// that takes its blocks. The request is an empty block, so it passes through whatever checks or forwards them.
// In a stream, it must precede all others.
func RaiseSnapshot(block func(raw []byte) error) error { return block(nil) }

// raise handles the request of RaiseSnapshot.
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
