package metrics

import "weensydb/internal/storage/quota"

// fullestQuota exports a figure that needs no name. It ignores quotas of 0, which are full on purpose and
// would hide the others.
func (o output) fullestQuota(quotas []quota.Usage) {
	fullest := 0.0
	for _, q := range quotas {
		if q.Size > 0 {
			fullest = max(fullest, float64(q.Unevictable)/float64(q.Size))
		}
	}
	o.float("quota_fullest_ratio",
		"The largest share of any nonzero quota that unevictable data takes. Near 1, that prefix cannot grow.",
		fullest)
}

func (o output) quotas(quotas []quota.Usage) {
	for _, q := range quotas {
		prefix := nameLabel("prefix", q.Prefix)
		o.gauge("quota_limit_bytes", "The size of a quota.", q.Size, prefix...)
		o.gauge("quota_used_bytes", "Memory of the items, locks and messages under a quota.", q.Used(), prefix...)
		o.gauge("quota_unevictable_bytes",
			"Memory under a quota that cannot be evicted, and so may not exceed it.",
			q.Unevictable, prefix...)
		o.counter("quota_refused_writes_total", "Writes that a quota refused.", q.Refused, prefix...)
		o.counter("quota_evictions_total", "Items under a quota that were evicted.", q.Evictions, prefix...)
	}
}
