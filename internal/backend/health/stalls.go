package health

import (
	"time"

	"weensydb/internal/backend/counters"
)

// checkJobs reports one condition for all mailboxes whose jobs keep failing.
func checkJobs(f *finding, db *counters.DB) {
	if db.FailingFor() < maxFailingTime {
		return
	}
	var names []string
	for name, since := range db.Incidents.Failing {
		if db.Now-since >= maxFailingTime.Milliseconds() {
			names = append(names, name)
		}
	}
	*f = append(*f, Condition{
		Name: JobsFailing, Severity: Warning, Scope: nameScope(names),
		Summary: "The jobs of a mailbox keep failing.",
		Advice:  "See 'weensydb mailboxes --retrying'.",
	})
}

// checkPrepared reports one condition for all transactions that have been prepared for too long.
func checkPrepared(f *finding, db *counters.DB) {
	age := time.Duration(db.Now-db.Table.PreparedSince) * time.Millisecond
	if db.Table.PreparedSince == 0 || age < maxPreparedAge {
		return
	}
	var names []string
	for _, h := range db.Incidents.Prepared {
		if db.Now-h.Since >= maxPreparedAge.Milliseconds() && len(names) <= maxScopeNames {
			names = append(names, h.Keys...)
			names = append(names, h.Locks...)
		}
	}
	*f = append(*f, Condition{
		Name: TransactionStuck, Severity: Warning, Scope: nameScope(names),
		Summary: "A prepared transaction has blocked its keys for over a minute.",
		Advice: "Find it with 'weensydb prepared'. " +
			"Restart its transaction manager, or commit or abort it as the manager decided.",
	})
}
