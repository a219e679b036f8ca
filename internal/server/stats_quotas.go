package server

import (
	"strconv"

	"weensydb/internal/backend"
	"weensydb/internal/backend/auth"
	"weensydb/internal/storage/quota"
)

// A quotaList answers "stats quotas" from the local Table, so it works without a leader. Each step
// reads the usage anew, so a client that stalls holds no copy of it.
type quotaList struct {
	basicActivity
	last   string // the prefix of the latest entry
	listed int
}

func (l *quotaList) step(s *Session) {
	var all []quota.Usage
	if b, ok := s.env.Backend.(backend.QuotaReporter); ok {
		all = b.Quotas()
	}
	s.workLeft = 0 // it looks at every quota
	for _, u := range all {
		if u.Prefix <= l.last || !seesQuota(s, u.Prefix) {
			continue
		}
		if !s.out.takesLine() {
			return
		}
		l.last = u.Prefix
		l.listed++
		putQuota(s.rows(), strconv.Itoa(l.listed)+":", u)
	}
	s.endListing()
}

func putQuota(w rows, entry string, u quota.Usage) {
	w.stat(entry+"prefix", escape(u.Prefix))
	w.stat(entry+"size", u.Size)
	w.stat(entry+"used", u.Used())
	w.stat(entry+"permanent", u.Permanent)
	w.stat(entry+"expiring", u.Expiring)
	w.stat(entry+"locks", u.Locks)
	w.stat(entry+"unevictable", u.Unevictable)
	w.stat(entry+"protection", u.Protection)
	w.stat(entry+"refused", u.Refused)
	w.stat(entry+"evictions", u.Evictions)
	w.stat(entry+"counted", yesNo(u.Counted))
}

// seesQuota reports whether the user's rights apply to all names under a quota.
func seesQuota(s *Session, prefix string) bool {
	grant := grantOf(s)
	return !grant.Restricted() || prefix != quota.Others && grant.Permits([]byte(prefix))
}

// grantOf returns the grant of the session's user. On a server without users, it permits all names.
func grantOf(s *Session) *auth.Grant {
	if !s.env.users {
		return new(auth.Grant)
	}
	return s.login.grant
}
