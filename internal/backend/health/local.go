package health

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/docker/go-units"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/counters"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/storage/store"
)

// Names of the Conditions that any server can report.
const (
	MemoryLow           = "memory_low"
	MemoryFull          = "memory_full"
	RequestIDsFull      = "request_ids_full"
	QuotaLow            = "quota_low"
	QuotaFull           = "quota_full"
	MailboxFull         = "mailbox_full"
	JobsFailing         = "jobs_failing"
	DiskLow             = "disk_low"
	DiskFull            = "disk_full"
	SnapshotFailed      = "snapshot_failed"
	TransactionStuck    = "transaction_stuck"
	CertificateExpiring = "certificate_expiring"
	SSDFailing          = "ssd_failing"
	Overloaded          = "overloaded"
	WritesDropped       = "writes_dropped"
	CPUSaturated        = "cpu_saturated"
	BackupOld           = "backup_old"
)

// LocalNames lists those names.
var LocalNames = []string{
	MemoryLow, MemoryFull, RequestIDsFull, DiskLow, DiskFull, SnapshotFailed, TransactionStuck, CertificateExpiring,
	SSDFailing, QuotaLow, QuotaFull, MailboxFull, JobsFailing, Overloaded, CPUSaturated, BackupOld, WritesDropped,
}

const (
	memoryLow    = 0.90 // of the capacity
	memoryMargin = 0.05 // by which usage must fall to end a condition

	maxPreparedAge = time.Minute
	maxFailingTime = 15 * time.Minute
	errorMemory    = time.Minute     // how long a refused write or an SSD error counts as recent
	dropMemory     = 5 * time.Second // likewise for a dropped write
	delayPeriod    = 2 * time.Second // for how long new connections must be delayed
)

// Local finds the conditions of one node. It remembers earlier checks, so that a condition ends at
// a safer level than it began. It is not safe for concurrent use.
type Local struct {
	Dir    string      // the data directory; unused in a cache
	Guard  *auth.Guard // may be nil
	Evicts bool        // it is a cache, whose full memory is normal
	Member bool        // of a cluster

	Dropped *atomic.Uint64 // counts the requests that have met an overload; may be nil
	Delayed *atomic.Uint64 // rises while new connections wait for CPU time; may be nil
	Refused *atomic.Uint64 // counts the quiet writes that were refused; may be nil

	quietRefusals events

	refusals, refusedIDs, ssdErrors, drops events
	usage, refusedUsage                    float64 // of memory, at the previous check and at the latest refusal
	memoryFull, memoryLow, diskLow         bool
	overloadedUntil                        time.Time

	delays       events
	delayedSince time.Time

	quotas    map[string]quotaState // by prefix
	mailboxes mailboxState
}

// events follows the maximum of a counter.
type events struct {
	count  uint64
	latest time.Time
}

func (e *events) rose(count uint64, now time.Time) bool {
	rose := count > e.count
	if rose {
		e.count, e.latest = count, now
	}
	return rose
}

func (e *events) recent(now time.Time) bool { return now.Sub(e.latest) < errorMemory }

// Check returns the current conditions. It does not use db.Server. The data is the same on all
// nodes of a group, so only the one that leads reports on it. A single node leads.
func (l *Local) Check(now time.Time, db *counters.DB, leads bool) []Condition {
	var f finding
	if leads && !l.Evicts {
		l.checkMemory(&f, now, &db.Table)
		l.checkRequestIDs(&f, now, &db.Table)
	} else {
		l.refusals.count, l.memoryFull = refusedForMemory(&db.Table), false
		l.refusedIDs = events{count: db.Table.RefusedResults}
	}
	l.checkQuotas(&f, now, db.Quotas, leads)
	l.checkMailboxes(&f, now, db, leads)
	if leads {
		checkJobs(&f, db)
	}
	l.checkOverload(&f, now)
	l.checkQuietWrites(&f, now)
	l.checkCPU(&f, now)
	if db.Log != nil {
		free, size, _ := disk.Space(l.Dir)
		l.checkDisk(&f, db, free, size)
	}
	if leads {
		checkPrepared(&f, db)
	}
	if s := db.SSD; s != nil {
		if l.ssdErrors.rose(s.Corrupt+s.ReadErrors+s.WriteErrors, now); l.ssdErrors.recent(now) {
			f.add(SSDFailing, Warning, "An SSD file has had errors in the last minute, so the cache is losing values.",
				"Check the device and its free space. The server log gives the cause.")
		}
	}
	if l.Guard.HasTLS() {
		checkCertificate(&f, now, l.Guard.CertificateExpiry(), l.Guard.RenewalPeriod())
	}
	return f
}

// Memory returns the bytes that the data takes, and how many it can take. The capacity is below the
// memory limit, which includes connection buffers and a reserve. Gaps in pages count as free,
// because a write compacts them.
func Memory(t *store.Stats) (used, capacity int64) {
	messages := t.Locks.MessageMemory
	return t.Live + t.IndexBytes + messages, t.Bytes + t.Free + messages
}

// refusedForMemory returns how many writes were refused because the whole memory was full. It can be
// too low for a moment; see store.Stats.RefusedResults.
func refusedForMemory(t *store.Stats) uint64 {
	return t.Refused - min(t.Refused, t.RefusedResults+t.RefusedByQuota)
}

func (l *Local) checkMemory(f *finding, now time.Time, t *store.Stats) {
	used, capacity := Memory(t)
	used -= t.Evictable
	usage := float64(used) / float64(max(1, capacity))
	high := usage >= memoryLow-memoryMargin
	l.memoryLow = usage >= memoryLow || l.memoryLow && high
	if l.refusals.rose(refusedForMemory(t), now) {
		l.memoryFull, l.refusedUsage = true, max(usage, l.usage)
	} else if usage < l.refusedUsage-memoryMargin || (!high || usage < l.refusedUsage-memoryMargin/5) && !l.refusals.recent(now) {
		l.memoryFull = false
	}
	l.usage = usage
	advice := l.memoryAdvice(t)
	data := "data"
	if t.Eviction != store.EvictNone {
		data = "data that cannot be evicted"
	}
	switch {
	case l.memoryFull:
		f.add(MemoryFull, Critical, fmt.Sprintf("Memory is full, and writes are refused (%d so far).", l.refusals.count), advice)
	case l.memoryLow:
		f.add(MemoryLow, Warning, fmt.Sprintf("Memory is nearly full: the %s takes %.0f%% of the usable %s.", data, 100*usage, sizeText(capacity)), advice)
	}
}

// memoryAdvice returns the remedy for whatever takes the most memory.
func (l *Local) memoryAdvice(t *store.Stats) string {
	const findPrefix = " 'weensydb keys --summary' shows which prefix takes the memory."
	raise := "raise --memory"
	if l.Member {
		raise += " on every node"
	}
	used, capacity := Memory(t)
	messages, results := t.Locks.MessageMemory, t.Locks.ResultBytes
	items := used - messages - t.Evictable
	// The memory of locks is not counted, and shows only in a capacity far below the limit.
	hasLocks := t.Locks.Grants+t.Locks.Waiters+t.Prepared > 0
	switch {
	case hasLocks && capacity+results < t.Limit/2:
		return "Most memory holds locks, waiters or prepared transactions. Use fewer, or " + raise + "."
	case results > max(items, messages):
		return "Most memory holds the results of request IDs, which are kept for a minute. Use fewer, or " + raise + "."
	case messages > items:
		return "Most of the data is messages, which 'weensydb mailboxes' lists. Start more workers, or " + raise + "."
	case l.Member:
		return "Delete items, " + raise + ", or add a shard." + findPrefix
	}
	return "Delete items, or " + raise + "." + findPrefix
}

// checkRequestIDs reports refusals by the share of stored results. Deleting items does not help there.
func (l *Local) checkRequestIDs(f *finding, now time.Time, t *store.Stats) {
	l.refusedIDs.rose(t.RefusedResults, now)
	if !l.refusedIDs.recent(now) {
		return
	}
	advice := "Each result is kept for a minute. Send fewer requests with an ID, or raise --memory."
	if l.Member {
		advice = "Each result is kept for a minute. Send fewer requests with an ID, or raise --memory on every node."
	}
	summary := fmt.Sprintf("The memory for the results of request IDs is full, and requests with a new ID are refused (%d so far).", t.RefusedResults)
	f.add(RequestIDsFull, Critical, summary, advice)
}

// checkOverload reports a log, or a link to it, that does not keep up with its clients. Drops must recur, because
// one can have any cause. The condition ends soon after the last.
func (l *Local) checkOverload(f *finding, now time.Time) {
	if l.Dropped == nil {
		return
	}
	previous := l.drops.latest
	if l.drops.rose(l.Dropped.Load(), now) && now.Sub(previous) < dropMemory {
		l.overloadedUntil = now.Add(dropMemory)
	}
	if now.Before(l.overloadedUntil) {
		f.add(Overloaded, Critical, "Writes arrive faster than the log can store them, and their clients give up.",
			"Reduce the load, use a faster disk or network, or add a shard. 'weensydb top' shows the load of each user.")
	}
}

func (l *Local) checkQuietWrites(f *finding, now time.Time) {
	if l.Refused == nil {
		return
	}
	l.quietRefusals.rose(l.Refused.Load(), now)
	if l.quietRefusals.recent(now) {
		summary := fmt.Sprintf("Writes without a reply were refused in the last minute (%d so far).", l.quietRefusals.count)
		f.add(WritesDropped, Warning, summary, "The server log gives the cause.")
	}
}

// checkCPU reports delays that last. A short burst of connections is normal, for example after a start.
func (l *Local) checkCPU(f *finding, now time.Time) {
	if l.Delayed == nil || !l.delays.rose(l.Delayed.Load(), now) || l.delayedSince.IsZero() {
		l.delayedSince = now
	}
	if now.Sub(l.delayedSince) >= delayPeriod {
		f.add(CPUSaturated, Warning, "The CPU is saturated, so new connections have to wait.",
			"Reduce the load, make clients keep their connections, or add CPU cores.")
	}
}

const diskAdvice = "Free space on the volume of the data directory, or enlarge it. Do not delete files in that directory."

var diskFull = Condition{Name: DiskFull, Severity: Critical, Summary: "The disk is full, so the write-ahead log cannot grow.", Advice: diskAdvice}

// checkDisk wants a tenth of the volume free, or enough for a snapshot and the log up to the next
// one if that is less. size is 0 if it is unknown.
func (l *Local) checkDisk(f *finding, db *counters.DB, free, size int64) {
	wanted := min(size/10, max(1<<30, 2*db.Table.Live))
	l.diskLow = free < wanted || l.diskLow && free < wanted+wanted/2
	switch {
	case db.Log.Full:
		*f = append(*f, diskFull)
	case l.diskLow:
		f.add(DiskLow, Warning, fmt.Sprintf("The disk is nearly full: %s of %s is free.", sizeText(free), sizeText(size)), diskAdvice)
	}
	if db.Log.SnapshotFailed {
		f.add(SnapshotFailed, Warning, "The last snapshot failed, so the write-ahead log is not truncated.",
			"Correct the cause, which the server log gives. The server retries by itself; 'weensydb snapshot' makes a single server or a leader retry now.")
	}
}

func checkCertificate(f *finding, now, expiry time.Time, renewal time.Duration) {
	const advice, layout = "Replace the certificate and key files. The server reloads them by itself.", "2006-01-02 15:04 MST"
	switch left := expiry.Sub(now); {
	case left < 0:
		f.add(CertificateExpiring, Critical, "The TLS certificate expired on "+expiry.UTC().Format(layout)+", so clients reject it.", advice)
	case left < renewal:
		f.add(CertificateExpiring, Warning, "The TLS certificate expires on "+expiry.UTC().Format(layout)+".", advice)
	}
}

func sizeText(n int64) string {
	return units.CustomSize("%.1f %s", float64(n), 1024, []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB"})
}
