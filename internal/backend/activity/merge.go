package activity

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"weensydb/internal/storage/quota"
)

// A Source is the Report of a node, with its place in the cluster.
type Source struct {
	*Report
	Shard int
	Leads bool
}

// Merge adds up the reports of nodes. The fullest quota comes first.
func Merge(sources []Source) Report {
	merged := Report{Users: mergeUsers(sources), Quotas: mergeQuotas(sources), HotKeys: mergeHotKeys(sources)}
	merged.MoreUsers = slices.ContainsFunc(sources, func(s Source) bool { return s.MoreUsers })
	merged.limitUsers()
	return merged
}

func mergeUsers(sources []Source) []User {
	sums := map[string]User{}
	for _, s := range sources {
		for _, u := range s.Users {
			sum := sums[string(u.Name)]
			u.Connections += sum.Connections
			u.Requests += sum.Requests
			u.BytesRead += sum.BytesRead
			u.BytesWritten += sum.BytesWritten
			u.RefusedConnections += sum.RefusedConnections
			sums[string(u.Name)] = u
		}
	}
	return slices.Collect(maps.Values(sums))
}

func mergeHotKeys(sources []Source) []HotKey {
	sums := map[string]HotKey{}
	for _, s := range sources {
		for _, k := range s.HotKeys {
			sum := sums[string(k.Key)]
			k.Requests += sum.Requests
			k.Rate += sum.Rate
			sums[string(k.Key)] = k
		}
	}
	keys := slices.SortedFunc(maps.Values(sums), func(a, b HotKey) int {
		return cmp.Or(cmp.Compare(b.Rate, a.Rate), bytes.Compare(a.Key, b.Key))
	})
	return keys[:min(len(keys), maxHotKeys)]
}

// mergeQuotas takes the sizes from one node of each shard, because replicas hold the same data. It takes the
// refusals and evictions from all, because any node may have been the leader.
func mergeQuotas(sources []Source) []Quota {
	fullest := map[string]Quota{}
	totals := map[string]int64{}
	for _, s := range onePerShard(sources) {
		for _, q := range s.Quotas {
			prefix := string(q.Prefix)
			q.Shard = s.Shard
			totals[prefix] += q.Used
			if other, found := fullest[prefix]; !found || fullestFirst(q, other) < 0 {
				fullest[prefix] = q
			}
		}
	}
	refused, evictions := map[string]uint64{}, map[string]uint64{}
	for _, s := range sources {
		for _, q := range s.Quotas {
			refused[string(q.Prefix)] += q.Refused
			evictions[string(q.Prefix)] += q.Evictions
		}
	}
	var quotas []Quota
	for prefix, q := range fullest {
		q.Total, q.Refused, q.Evictions = totals[prefix], refused[prefix], evictions[prefix]
		quotas = append(quotas, q)
	}
	slices.SortFunc(quotas, fullestFirst)
	return quotas[:min(len(quotas), quota.Max)] // the shards' files may differ
}

// onePerShard chooses the node with the highest rank in each shard.
func onePerShard(sources []Source) map[int]Source {
	chosen := map[int]Source{}
	for _, s := range sources {
		if other, found := chosen[s.Shard]; !found || s.rank() > other.rank() {
			chosen[s.Shard] = s
		}
	}
	return chosen
}

// rank prefers the leader, whose quotas are in force, then a node that has counted its quotas, and then one
// that has any.
func (s Source) rank() int {
	switch {
	case s.Leads:
		return 3
	case len(s.Quotas) == 0:
		return 0
	case slices.ContainsFunc(s.Quotas, func(q Quota) bool { return q.Counting }):
		return 1
	}
	return 2
}

// fullestFirst orders quotas by how close they are to refusing writes, and then by their use.
func fullestFirst(a, b Quota) int {
	return cmp.Or(
		cmp.Compare(b.share(b.Unevictable), a.share(a.Unevictable)),
		cmp.Compare(b.share(b.Used), a.share(a.Used)),
		bytes.Compare(a.Prefix, b.Prefix),
		cmp.Compare(a.Shard, b.Shard),
	)
}

func (q Quota) share(size int64) float64 { return float64(size) / float64(max(1, q.Size)) }
