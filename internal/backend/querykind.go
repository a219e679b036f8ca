package backend

import "weensydb/internal/storage/store"

// A Kind selects what a Query asks for. Its number travels between nodes, so a new one goes at the end.
// It needs a row in kinds, and its answer in package engine. Routers and gateways go by the row.
type Kind uint8

// Each comment names the arguments, and then the answer.
const (
	Stats         Kind = iota // Stats and SSD
	ItemStats                 // Stats and OldestAccess, which takes longer
	Identity                  // Database, Process and Order
	SetMemory                 // Memory, in bytes; no answer
	Locks                     // Range and MaxWaiters; Locks and Waiters
	Mailboxes                 // Range; Mailboxes
	Prepared                  // Prepared, oldest first
	Scan                      // Bucket, Lengths and Range.Prefix; Entries and Examined. Bucket advances if they cover several.
	UnorderedPage             // the Page of 0.7.0: Cursor, as for store.Table.NextUnordered; More and Examined
	Clock                     // Database, Process, Clock and RetainedLog
	RecordBackup              // nothing: it stores the present time as that of the last verified backup
	Item                      // Key; Record, as from store.Table.CopyItem. See watch.Config.ReadMoved.
	Page                      // Cursor, which moves to its next page; Examined
)

// A Scope says who answers a Query in a cluster.
type Scope uint8

const (
	OneShard     Scope = iota // the leader that is asked, which for a front end is that of the node's own shard
	Coordination              // shard 0, which has the locks, mailboxes and prepared transactions; a cache has none
	ShardsInTurn              // one shard after the other, along the Tour
	KeyOwners                 // all shards that may have the keys, at once
	LiveShards                // all shards that answer in time
	AllLogs                   // all shards whose logs are in the log stream
	Membership                // no leader's engine: it is a setting, which every shard commits
)

// A KindRow describes a Kind.
type KindRow struct {
	Scope Scope
	Lists bool                   // the answer grows with the data, so it needs an Allowance and a Barrier
	Merge func(all, part *Query) // for LiveShards and AllLogs: adds the answer of another shard
	Next  func(q *Query) bool    // for a listing of items: prepares the next step in the same shard, if one is due
}

var kinds = [256]KindRow{
	Stats:         {Scope: LiveShards, Merge: mergeStats},
	ItemStats:     {Scope: LiveShards, Merge: mergeStats},
	Identity:      {Scope: OneShard},
	SetMemory:     {Scope: Membership},
	Locks:         {Scope: Coordination, Lists: true},
	Mailboxes:     {Scope: Coordination, Lists: true},
	Prepared:      {Scope: Coordination, Lists: true},
	Scan:          {Scope: ShardsInTurn, Lists: true, Next: nextBucket},
	UnorderedPage: {Scope: ShardsInTurn, Lists: true, Next: nextUnorderedPage},
	Clock:         {Scope: AllLogs, Merge: mergeClock},
	RecordBackup:  {Scope: Membership},
	Item:          {Scope: OneShard, Lists: true},
	Page:          {Scope: KeyOwners, Lists: true, Next: nextPage},
}

// Row describes the Kind of q. It is zero for that of a later release.
func (q *Query) Row() *KindRow { return &kinds[q.Kind] }

func mergeStats(all, part *Query) {
	all.Stats.AddItems(&part.Stats)
	if all.OldestAccess == 0 || part.OldestAccess < all.OldestAccess {
		all.OldestAccess = part.OldestAccess
	}
}

func mergeClock(all, part *Query) {
	all.Clock, all.RetainedLog = min(all.Clock, part.Clock), min(all.RetainedLog, part.RetainedLog)
}

func nextBucket(q *Query) bool {
	if q.Bucket == store.Buckets-1 {
		return false
	}
	q.Bucket++
	return true
}

func nextUnorderedPage(q *Query) bool { return q.More && q.Cursor.Held == "" }

func nextPage(q *Query) bool {
	c := &q.Cursor
	return len(c.Page) == 0 && !c.Done && c.Held == ""
}
