package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"weensydb/internal/archive/archiver"
)

// NewArchiverRegistry returns a registry with the metrics of the process and of an archiver.
func NewArchiverRegistry(a *archiver.Archiver) *prometheus.Registry {
	return newRegistry(func(o output) { o.archiver(a) })
}

func (o output) archiver(a *archiver.Archiver) {
	s := a.State()
	timestamp := func(name, help string, ms int64) {
		o.float("archive_"+name+"_timestamp_seconds", help, float64(ms)/1000)
	}
	timestamp("restorable", "The newest time of this archiver's server that can be restored, or 0.", s.Restorable)
	timestamp("base", "When the newest base began, or 0.", s.Base)
	timestamp("verified", "When 'archive verify' last succeeded, or 0.", s.Verified)
	timestamp("run", "When the current run began, or 0.", s.Began)
	timestamp("gap", "When the last gap ended, or 0.", s.Gap)
	timestamp("new_database", "When the archiver found a new database in place of the archived one, or 0.", s.Replaced)
	o.float("archive_base_interval_seconds", "The value of --base-every.", a.BaseEvery.Seconds())
	o.float("archive_clock_difference_seconds", "The server's clock minus the archiver's.", s.Skew.Seconds())
	o.flag("archive_standby", "1 while another archiver is active.", s.Standby)
	o.flag("archive_conflict", "1 if the archive has continued with another server's copy of the database.", s.Conflict)
	o.float("archive_retention_failures", "Consecutive failed attempts to delete old objects. There is one after each base.",
		float64(s.Failures.Retention))
	const help = "Failed attempts to connect, to upload or to store a base. Each is repeated."
	o.counter("archive_failures_total", help, s.Failures.Connections, "operation", "connect")
	o.counter("archive_failures_total", help, s.Failures.Uploads, "operation", "upload")
	o.counter("archive_failures_total", help, s.Failures.Bases, "operation", "base")
}
