package metrics

import (
	"weensydb/internal/storage/ssd"
)

func (o output) ssd(c *ssd.Stats) {
	o.gauge("ssd_values", "Values on the SSD.", c.Values)
	o.gauge("ssd_value_bytes", "Size of the values on the SSD.", c.Bytes)
	o.gauge("ssd_limit_bytes", "Capacity of the SSD files.", c.Limit)
	o.gauge("ssd_queued_operations", "Reads and writes that wait for the SSD.", c.Queued)
	o.counter("ssd_hits_total", "Values that requests have read from the SSD.", c.Hits)
	o.counter("ssd_misses_total", "Values that requests could not read from the SSD.", c.Misses)
	o.counter("ssd_promotions_total", "Values that have returned to memory.", c.Promoted)
	o.counter("ssd_evictions_total", "Values lost because the SSD files were full.", c.Evicted)
	o.counter("ssd_read_bytes_total", "Bytes of values read from the SSD for requests.", c.ReadBytes)
	o.counter("ssd_written_bytes_total", "Bytes of values written to the SSD, including compaction.", c.WrittenBytes)
	for reason, n := range map[string]uint64{"checksum": c.Corrupt, "read": c.ReadErrors, "write": c.WriteErrors, "timeout": c.Timeouts, "dropped": c.Dropped} {
		o.counter("ssd_errors_total", "Failures of the SSD, by reason: checksum, read, write, timeout or dropped.", n, "reason", reason)
	}
}
