package health

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend/activity"
	"weensydb/internal/backend/auth"
	"weensydb/internal/base/idle"
	"weensydb/internal/storage/quota"
)

const (
	interval = 500 * time.Millisecond // between checks

	// settleTime is how long a condition must be absent before it ends. Those of a cluster are part of
	// every start and election, so they must also last this long before they are logged and kept.
	settleTime = 3 * time.Second

	// transientTime is how long a Transient condition must last before it is reported.
	transientTime = 30 * time.Second

	// detailInterval is the minimum time before a condition is logged again for a new Detail.
	detailInterval = 10 * time.Second
)

// supersedes maps a condition to its milder form, which is not listed beside it if both have the same Scope.
var supersedes = map[string]string{
	MemoryFull: MemoryLow, QuotaFull: QuotaLow, DiskFull: DiskLow,
	NoLeader: NoFaultTolerance, ShardUnavailable: NoFaultTolerance,
}

// A Report is the result of a check. It must not be modified.
type Report struct {
	Time       time.Time   // when the check began
	Conditions []Condition // critical ones first

	quotas []quota.Quota // of this node
}

// Visible returns the conditions that concern a user. If the user may see all names, each Summary includes its Detail.
func (r *Report) Visible(grant *auth.Grant) []Condition {
	var visible []Condition
	for _, c := range r.Conditions {
		switch {
		case !grant.Restricted():
			c.Summary = c.detailedSummary()
		case c.Scope.concerns(grant, r.quotas):
		case c.Name == MailboxFull && c.Severity == Critical && c.NearlyFull.concerns(grant, r.quotas):
			c.Severity, c.Summary = Warning, mailboxNearlyFull
		default:
			continue
		}
		visible = append(visible, c)
	}
	slices.SortStableFunc(visible, func(a, b Condition) int { return cmp.Compare(a.Severity, b.Severity) })
	return WithoutNames(visible)
}

// A Monitor holds the health of a server.
type Monitor struct {
	// Backups takes the reports of clients. It is nil in a cache, and is set before the Monitor is used.
	Backups *Backups

	// Activity surveys all nodes for "stats activity", within a few seconds. It is set before the Monitor is used.
	Activity func(context.Context) activity.Survey

	// Quotas returns the quotas of this node, sorted by prefix. It may be nil, and is set before the Monitor is used.
	Quotas func() []quota.Quota

	// Pace may be nil. It is set before the Monitor is used.
	Pace *idle.Pace

	logger *slog.Logger
	check  func(now time.Time) []Condition
	report atomic.Pointer[Report]

	mu      sync.Mutex // guards the rest; held during a check
	active  []entry
	stopped bool
}

type entry struct {
	Condition
	first, last time.Time // when it was found
	logged      string    // the severity in the log, or ""

	loggedDetail string
	loggedAt     time.Time
}

// NewMonitor returns a Monitor that has not called check yet.
func NewMonitor(logger *slog.Logger, check func(now time.Time) []Condition) *Monitor {
	m := &Monitor{logger: logger, check: check}
	m.report.Store(new(Report))
	return m
}

// Report returns the latest result. It may be called from any goroutine, and never waits for another. If a rest
// has left the result old, Report checks first. The Report of a nil Monitor is empty.
func (m *Monitor) Report() *Report {
	if m == nil {
		return new(Report)
	}
	if m.Pace != nil && time.Since(m.report.Load().Time) > 2*interval && m.mu.TryLock() {
		defer m.mu.Unlock()
		m.checkLocked(time.Now())
	}
	return m.report.Load()
}

// Run checks at intervals, and saves Backups, until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	var saving sync.WaitGroup
	defer saving.Wait()
	if m.Backups.Limit() > 0 {
		saving.Go(func() { m.Backups.run(ctx) }) // a slow disk must not delay the checks
	}
	for tick := m.Pace.Tick(interval); ; {
		select {
		case <-tick:
			m.Check(time.Now())
		case <-ctx.Done():
			m.mu.Lock()
			m.stopped = true // the owner may free the data
			m.mu.Unlock()
			return
		}
	}
}

// Check updates the Report and logs its changes.
func (m *Monitor) Check(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.checkLocked(now)
}

func (m *Monitor) checkLocked(now time.Time) {
	if m.stopped {
		return
	}
	for _, c := range m.check(now) {
		i := slices.IndexFunc(m.active, func(e entry) bool { return e.Name == c.Name && e.Where == c.Where })
		if i < 0 {
			i, m.active = len(m.active), append(m.active, entry{first: now})
		}
		m.active[i].Condition, m.active[i].last = c, now
	}
	report, kept := &Report{Time: now}, []entry(nil)
	if m.Quotas != nil {
		report.quotas = m.Quotas()
	}
	for _, e := range m.active {
		if slices.ContainsFunc(m.active, func(worse entry) bool {
			sameSubject := worse.Where == e.Where && worse.Scope == e.Scope
			return supersedes[worse.Name] == e.Name && sameSubject && !worse.ended(now)
		}) {
			continue
		}
		hidden := e.Transient && e.logged == "" && now.Sub(e.first) < transientTime
		if !hidden {
			m.logChange(&e, now)
		}
		if e.ended(now) {
			continue
		}
		kept = append(kept, e)
		if !hidden {
			report.Conditions = append(report.Conditions, e.Condition)
		}
	}
	slices.SortStableFunc(report.Conditions, func(a, b Condition) int {
		return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(a.Where, b.Where)) // Critical sorts before Warning
	})
	m.active = kept
	m.report.Store(report)
}

func (e *entry) ended(now time.Time) bool {
	endsAtOnce := e.logged == "" || e.Name == Restoring // that does not flap
	return now.Sub(e.last) >= settleTime || endsAtOnce && now.After(e.last)
}

func (m *Monitor) logChange(e *entry, now time.Time) {
	about := []any{"condition", e.Name}
	if e.Where != "" {
		about = append(about, "where", e.Where)
	}
	settled := now.Sub(e.first) >= settleTime || !slices.Contains(ClusterNames, e.Name)
	newDetail := e.Detail != e.loggedDetail && now.Sub(e.loggedAt) >= detailInterval
	switch {
	case e.ended(now):
		if e.logged != "" {
			m.logger.Info("health: resolved", about...)
		}
	case settled && (e.logged != e.Severity || newDetail):
		e.logged, e.loggedDetail, e.loggedAt = e.Severity, e.Detail, now
		m.logger.Warn("health: "+e.detailedSummary(), append(about, "severity", e.Severity, "advice", e.Advice)...)
	}
}
