package health

import (
	"slices"
	"time"

	"weensydb/internal/storage/store"
)

// A Group describes a Raft group, which is a shard or a cluster without shards.
type Group struct {
	Members []Member

	Shard   *int // nil without shards
	Joining bool // the shard is still being added
	Silent  bool // no node has answered, so Members has only the addresses in the catalog

	HasLeader   bool
	Unconfirmed bool // there seems to be a leader, but it has not answered in time
	Unlisted    bool // the shard was recovered, and the catalog does not list it yet

	Format      int // 0 if it is unknown, and then so are the following fields
	Eviction    store.Eviction
	MemoryLimit int64 // of cache_memlimit, in bytes
}

// A Member describes a node of a Group. What the observer does not know is zero.
type Member struct {
	ID      uint64
	Address string
	Voter   bool
	Leads   bool
	Silent  bool // it has not reported or answered recently
	New     bool // it has never reported

	Ready      bool // it has caught up, and is not shutting down
	Loading    bool // it Leads, but is loading its data
	DiskFull   bool
	Skew       time.Duration // to the leader's clock
	Slow       string        // its bottleneck: "disk", "network" or "cpu"
	Recovered  bool          // it was Slow as a leader, but has no symptoms as a follower
	Conditions []Condition   // from its Local

	Lacks     string  // see Protection.Lacks
	Users     string  // a digest
	Quotas    *string // a digest, which is "" without quotas
	Memory    int64   // its limit, in bytes
	EvictFlag *store.Eviction
}

// leader returns the zero Member if none leads.
func (g *Group) leader() Member {
	if i := slices.IndexFunc(g.Members, func(m Member) bool { return m.Leads }); i >= 0 {
		return g.Members[i]
	}
	return Member{}
}

func (g *Group) serves() bool { return g.HasLeader && !g.Unlisted }

// follows reports whether the MemoryLimit is the result of a cache_memlimit with that limit. A group that has
// no more memory than the limit records none.
func (g *Group) follows(limit int64) bool {
	small := slices.ContainsFunc(g.Members, func(m Member) bool { return m.Memory != 0 && m.Memory <= limit })
	return g.MemoryLimit == limit || g.MemoryLimit == 0 && small
}

// Voters counts the voters of a Group.
type Voters struct {
	All, Reachable int
	Available      int // those that can acknowledge a write in time
}

// Voters returns the counts.
func (g Group) Voters() (v Voters) {
	for _, m := range g.Members {
		if !m.Voter {
			continue
		}
		v.All++
		if m.Silent {
			continue
		}
		v.Reachable++
		lagging := m.Slow != "" && !m.Recovered
		if m.Ready && !m.DiskFull && !lagging {
			v.Available++
		}
	}
	return v
}

// Tolerance returns how many more voters can fail.
func (v Voters) Tolerance() int { return max(0, v.Available-(v.All/2+1)) }
