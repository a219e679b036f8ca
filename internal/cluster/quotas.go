package cluster

import (
	"weensydb/internal/engine"
	"weensydb/internal/storage/quota"
)

// quotaUsage returns the usage in the local Table. While there is none, no quota is counted.
func (n *Node) quotaUsage() (usage []quota.Usage) {
	n.table.withEngine(func(e *engine.Engine) { usage = e.Quotas() })
	if len(usage) > 0 {
		return usage
	}
	for _, q := range n.config.QuotaFile.Quotas() {
		usage = append(usage, quota.Usage{Quota: q})
	}
	return usage
}
