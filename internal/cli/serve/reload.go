package serve

import (
	"cmp"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weensydb/internal/backend/auth"
)

// pollInterval is how often the files are checked for changes. Polling works on every system and
// file system, and follows symbolic links, which is how Kubernetes replaces a mounted secret.
const pollInterval = 500 * time.Millisecond

// A fileSet is files that are loaded together. Only one goroutine may poll and reload it.
type fileSet struct {
	names []string // "" for a file that is not configured
	lines string   // the one among them that holds users or quotas, or ""
	kind  string   // for the log: what that file is
	kept  string   // for the log: what a failure leaves in effect
	load  func() error
	tell  func(*slog.Logger) // logs a successful load

	tried, seen []fs.FileInfo // before the last load, and at the last poll; nil for a missing file
	rewritten   bool          // the last change to lines was made in place, not by a rename
	err         error         // of the last load
	failed      atomic.Bool   // err != nil, for the metrics
}

// newFileSet must be called before the files are first read, so that no change is missed.
func newFileSet(names ...string) *fileSet {
	s := &fileSet{names: names}
	s.tried = s.stat()
	s.seen = s.tried
	return s
}

func (s *fileSet) stat() []fs.FileInfo {
	infos := make([]fs.FileInfo, len(s.names))
	for i, name := range s.names {
		if name != "" {
			infos[i], _ = os.Stat(name) // the load reports the error
		}
	}
	return infos
}

// unchanged compares metadata, not contents: a server that has dropped its privileges may no longer
// be able to read a file, which is an error only once the file changes.
func unchanged(a, b fs.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// poll loads the files once they have changed and then stayed the same from one poll to the next.
// It retries a failed load, whose cause may be elsewhere, but logs it only once. It reports
// whether it has logged anything.
func (s *fileSet) poll(log *slog.Logger) bool {
	before := s.seen
	if s.seen = s.stat(); !slices.EqualFunc(before, s.seen, unchanged) {
		if i := slices.Index(s.names, s.lines); s.lines != "" && !unchanged(before[i], s.seen[i]) {
			s.rewritten = os.SameFile(before[i], s.seen[i])
		}
		return false
	}
	changed := !slices.EqualFunc(s.tried, s.seen, unchanged)
	if !changed && s.err == nil {
		return false
	}
	err := s.checkComplete()
	if err == nil {
		err = s.load()
	}
	if !changed && err != nil && err.Error() == s.err.Error() {
		return false
	}
	s.record(log, err)
	return true
}

// checkComplete rejects a file whose writer may have stalled within a line. Such a line can be
// valid, with a shorter password, prefix or size. A file that was renamed into place is complete.
func (s *fileSet) checkComplete() error {
	if !s.rewritten {
		return nil
	}
	if text, err := auth.ReadFile(s.lines); err == nil && text != "" && !strings.HasSuffix(text, "\n") {
		return fmt.Errorf("%s %s may be half written: end its last line with a line feed", s.kind, s.lines)
	}
	return nil
}

// reload loads the files as they are now.
func (s *fileSet) reload(log *slog.Logger) {
	s.seen, s.rewritten = s.stat(), false
	s.record(log, s.load())
}

func (s *fileSet) record(log *slog.Logger, err error) {
	s.tried, s.err = s.seen, err
	if s.failed.Store(err != nil); err != nil {
		log.Error("reload failed; the previous "+s.kept+" in effect", "err", err)
	} else {
		s.tell(log)
	}
}

// followSecurity returns a set for the certificates and one for the users, as far as f has them. An error in one must
// not hold up a revocation in the other.
func (o *Options) followSecurity(f auth.Files) (sets []*fileSet) {
	tell := func(message string) func(*slog.Logger) {
		return func(log *slog.Logger) {
			log.Info(message)
			for _, warning := range o.securityWarnings() {
				log.Warn(warning)
			}
		}
	}
	if f.TLSCert != "" {
		s := newFileSet(f.TLSCert, f.TLSKey, f.TLSClientCA)
		s.kept, s.tell = "certificates stay", tell("reloaded certificates")
		s.load = func() error { return o.guard().ReloadTLS() }
		sets = append(sets, s)
	}
	if users := cmp.Or(f.AuthFile, f.PasswordFile); users != "" {
		s := newFileSet(users)
		s.lines, s.kind = users, "auth file"
		s.kept, s.tell = "users stay", tell("reloaded users")
		s.load = func() error { return o.guard().ReloadUsers() }
		sets = append(sets, s)
	}
	return sets
}

// followKey returns the set of the cluster key.
func (m *member) followKey() *fileSet {
	s := newFileSet(m.keyFile)
	s.kept = "cluster key stays"
	s.load = func() error { return m.key.Reload() }
	s.tell = func(log *slog.Logger) {
		log.Info("reloaded the cluster key", "fingerprints", strings.Join(m.key.Fingerprints(), " "))
	}
	return s
}

// followFiles reloads the files when they change and at each signal. It never returns.
func (p *process) followFiles(signals <-chan os.Signal) {
	var tick <-chan time.Time
	for {
		if len(p.files) > 0 { // not a ticker, whose ticks can follow each other closely after a pause
			tick = time.After(pollInterval)
		}
		select {
		case <-signals:
			p.reload()
		case <-tick:
			for _, s := range p.files {
				if s.poll(p.log.Logger) {
					p.systemd.reloaded(p.reloadFailed())
				}
			}
		}
	}
}

// reload reads the certificates, the users, the quotas and the cluster key again.
func (p *process) reload() {
	p.systemd.reloading()
	if len(p.files) == 0 {
		p.log.Info("nothing to reload: no certificates or users are configured")
	}
	for _, s := range p.files {
		s.reload(p.log.Logger)
	}
	p.systemd.reloaded(p.reloadFailed())
}

// reloadFailed may be called from any goroutine.
func (p *process) reloadFailed() bool {
	return slices.ContainsFunc(p.files, func(s *fileSet) bool { return s.failed.Load() })
}
