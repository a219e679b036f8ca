package cluster

import (
	"context"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
)

// These limits keep Doubts within the size of an answer.
const maxDoubts, maxDoubtKeyBytes = 2048, 512 << 10

// inquire answers admin.ListDoubts.
func (adm *administrator) inquire(ctx context.Context, _ admin.None) (admin.Doubts, error) {
	c := adm.gateway.Catalog()
	if c == nil || c.Version == 0 {
		return admin.Doubts{}, shard.ErrDisabled
	}
	ctx, cancel := context.WithTimeout(ctx, 2*DefaultElectionTimeout)
	defer cancel()
	others := c.Serving()[1:]
	var findings shard.Findings
	var d admin.Doubts
	for i, reply := range chans.InParallel(others, func(s shard.Shard) []byte { return adm.gateway.Inquire(ctx, &s) }) {
		if !findings.Add(others[i].ID, reply) {
			d.Silent = append(d.Silent, others[i].ID)
		}
	}
	all := findings.Doubts()
	d.Parts = all[:min(len(all), maxDoubts)]
	d.Omitted = len(all) - len(d.Parts)
	budget := maxDoubtKeyBytes
	for i := range d.Parts {
		budget = d.Parts[i].Trim(budget)
	}
	return d, nil
}
