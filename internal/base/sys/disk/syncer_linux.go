package disk

import "os"

// A Syncer runs fdatasync in a kernel thread, for a file that has no Appender. A thread that blocked in the
// call would keep the runtime's monitor busy. It is not safe for concurrent use.
type Syncer struct {
	file    *os.File // the caller's
	fd      uint32   // of file, because File.Fd makes a system call on some file systems
	waiter  *completions
	refused bool // as before Linux 4.18
}

// NewSyncer returns a Syncer for f, or nil if the system does not support one.
func NewSyncer(f *os.File) *Syncer {
	waiter, err := newCompletions()
	if err != nil {
		return nil
	}
	return &Syncer{file: f, fd: uint32(f.Fd()), waiter: waiter}
}

// Sync is fdatasync. If it does not report done, it has done nothing, and the caller must sync the file itself.
func (s *Syncer) Sync() (done bool, err error) {
	if s.refused {
		return false, nil
	}
	switch _, err := s.waiter.run(aioRequest{operation: aioSync, fd: s.fd}); {
	case err == errNotSubmitted:
		s.refused = true
		return false, nil
	case err != nil:
		return true, &os.PathError{Op: "fdatasync", Path: s.file.Name(), Err: err}
	}
	return true, nil
}

// Close releases s. It does not close the caller's file.
func (s *Syncer) Close() error { return s.waiter.close() }
