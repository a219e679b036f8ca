package cluster

import (
	"context"

	"weensydb/internal/cluster/shard"
)

// Doubts describes the transactions whose outcome only shard 0 knows.
type Doubts struct {
	Parts   []shard.Doubt `json:"parts,omitempty"`
	Omitted int           `json:"omitted,omitempty"` // further parts
	Silent  []int         `json:"silent,omitempty"`  // shards that have not answered
}

// These limits keep Doubts within the size of an answer.
const maxDoubts, maxDoubtKeyBytes = 2048, 512 << 10

// Doubts asks the shards other than 0. It returns nil if the node runs a release before 0.5.0.
func (a Admin) Doubts(ctx context.Context) (*Doubts, error) {
	answer, err := exchange(ctx, a.dialer(), a.Addr, 0, &peerCall{Forwarded: true, Inquire: true})
	return answer.Doubts, err
}

// inquire answers Admin.Doubts.
func (adm *administrator) inquire(ctx context.Context) answer {
	c := adm.gateway.Catalog()
	if c == nil || c.Version == 0 {
		return answerWith(shard.ErrDisabled, false)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*DefaultElectionTimeout)
	defer cancel()
	others := c.Serving()[1:]
	var findings shard.Findings
	var d Doubts
	for i, reply := range inParallel(others, func(s shard.Shard) []byte { return adm.gateway.Inquire(ctx, &s) }) {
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
	return answer{Doubts: &d}
}
