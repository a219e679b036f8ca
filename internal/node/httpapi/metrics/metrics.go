// Package metrics exports the counters of a database to Prometheus. The help texts are the reference
// for operators. Only with State.Names do label values come from clients or from the operator's files.
package metrics

import (
	"runtime"
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"weensydb/internal/backend/counters"
	"weensydb/internal/backend/health"
	"weensydb/internal/base/version"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
)

// State is everything that one scrape reports.
type State struct {
	DB    *counters.DB      // nil until recovery has finished
	Node  *admin.NodeStatus // nil for a single node
	Ready bool
	Names bool // export metrics by user, by quota and by mailbox

	RoundTrips map[uint64]counters.Distribution // by the ID of the peer

	Conditions []health.Condition

	Shards  []admin.ShardStatus // nil without shards
	Balance *shard.Progress     // nil except on the coordinator

	HasTLS, HasUsers  bool
	HasQuotaFile      bool
	CertificateExpiry int64 // Unix seconds
	ReloadFailed      bool
}

// NewRegistry returns a registry with the metrics of the Go runtime, the process and the
// database. It calls read once per scrape, possibly from several goroutines at once.
func NewRegistry(read func() State) *prometheus.Registry {
	var users namedUsers
	r := newRegistry(func(o output) { o.node(read(), &users) })
	r.MustRegister(collectors.NewGoCollector())
	return r
}

// newRegistry returns a registry with the metrics of the process, and those of c.
func newRegistry(c collector) *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(c, collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

// A collector writes the metrics of one scrape. It implements prometheus.Collector.
type collector func(output)

// Describe sends nothing, because the set of metrics depends on the state.
func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(ch chan<- prometheus.Metric) { c(ch) }

func (o output) node(s State, users *namedUsers) {
	o.gauge("build_info", "Always 1. The labels identify the build.", 1, "version", version.String(), "goversion", runtime.Version())
	o.flag("ready", "1 while /readyz reports success.", s.Ready)
	o.flag("healthy", "1 while the database is open and has no health condition.", s.DB != nil && len(s.Conditions) == 0)
	for _, name := range slices.Concat(health.LocalNames, health.ClusterNames) {
		found := slices.ContainsFunc(s.Conditions, func(c health.Condition) bool { return c.Name == name })
		o.flag("health_condition", "1 while the server or its cluster has this problem.", found, "condition", name)
	}
	if s.HasTLS {
		o.gauge("tls_certificate_expiry_timestamp_seconds", "When the server certificate expires.", s.CertificateExpiry)
	}
	if s.HasTLS || s.HasUsers || s.HasQuotaFile || s.Node != nil {
		o.flag("reload_failed",
			"1 if the last reload failed, so that the previous certificates, users, quotas or cluster key are still in use.",
			s.ReloadFailed)
	}
	if s.Node != nil {
		o.cluster(s.Node)
		o.roundTrips(s.RoundTrips)
		o.shards(s.Shards)
	}
	if s.Balance != nil {
		o.coordinator(s.Balance)
	}
	if s.DB == nil {
		return
	}
	o.requests(s.DB)
	o.memory(s.DB)
	o.connections(&s.DB.Server)
	o.fullestQuota(s.DB.Quotas)
	if s.Names {
		o.quotas(s.DB.Quotas)
		o.users(users.choose(s.DB.Server.Users))
	}
	if s.DB.SSD != nil {
		o.ssd(s.DB.SSD)
	}
	if s.DB.Log != nil {
		o.log(s.DB.Log)
		o.coordination(s.DB)
	}
	if m := s.DB.Mailboxes; m != nil {
		o.allMailboxes(s.DB)
		if s.Names {
			o.largestMailboxes(m)
		}
	}
}

// An output receives the metrics of a scrape. Its methods take labels as pairs of name and value.
type output chan<- prometheus.Metric

func describe(name, help string, labels []string) *prometheus.Desc {
	named := prometheus.Labels{}
	for i := 0; i < len(labels); i += 2 {
		named[labels[i]] = labels[i+1]
	}
	return prometheus.NewDesc("weensydb_"+name, help, nil, named)
}

// nameLabel returns a label for arbitrary bytes. Go's escapes make the value valid UTF-8, and keep different
// names different.
func nameLabel(label, name string) []string {
	quoted := strconv.Quote(name)
	return []string{label, quoted[1 : len(quoted)-1]}
}

func (o output) counter(name, help string, n uint64, labels ...string) {
	o <- prometheus.MustNewConstMetric(describe(name, help, labels), prometheus.CounterValue, float64(n))
}

func (o output) gauge(name, help string, n int64, labels ...string) {
	o <- prometheus.MustNewConstMetric(describe(name, help, labels), prometheus.GaugeValue, float64(n))
}

func (o output) float(name, help string, value float64, labels ...string) {
	o <- prometheus.MustNewConstMetric(describe(name, help, labels), prometheus.GaugeValue, value)
}

func (o output) flag(name, help string, set bool, labels ...string) {
	if set {
		o.gauge(name, help, 1, labels...)
	} else {
		o.gauge(name, help, 0, labels...)
	}
}

func (o output) histogram(name, help string, d counters.Distribution, labels ...string) {
	buckets, count := map[float64]uint64{}, uint64(0)
	for i, bound := range counters.Bounds {
		count += d.Counts[i]
		buckets[bound.Seconds()] = count
	}
	count += d.Counts[len(counters.Bounds)]
	o <- prometheus.MustNewConstHistogram(describe(name, help, labels), count, float64(d.Micros)/1e6, buckets)
}
