package admin

import (
	"time"

	"weensydb/internal/backend/health"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

// Operations that the receiver runs by itself. They need no quorum.
var (
	Survey       = define[None, Status](Row{Name: "survey"})
	Describe     = define[DescribeRequest, DescribeReply](Row{Name: "describe"})
	ListDoubts   = define[None, Doubts](Row{Name: "doubts"})
	ListOverruns = define[None, OverrunsReply](Row{Name: "overruns"})
	ReadRecords  = define[RecordsRequest, RecordsPage](Row{Name: "records"})
	TakeSnapshot = define[SnapshotRequest, None](Row{Name: "snapshot"})
	GrantPermit  = define[PermitRequest, PermitReply](Row{Name: "permit"})
	BeginRestore = define[BeginRestoreRequest, Begun](Row{Name: "restore", Audited: true})
	SendPiece    = define[PieceRequest, IDReply](Row{Name: "restore-piece"})
)

// Operations that leaders commit.
var (
	Join = define[JoinRequest, JoinReply](
		Row{Name: "cluster-join", Place: AtOwnLeader, Repeatable: true})
	Unprotect = define[None, None](
		Row{Name: "cluster-unprotect", Place: AtEveryLeader, Audited: true, Repeatable: true})
)

// Changes has the operations whose request is a replica.Request, by its kind. They have the encoding of released.go,
// so a new operation must have a request type of its own instead.
var Changes = map[replica.RequestKind]Operation[replica.Request, ChangeReply]{
	replica.Transfer:     defineChange("cluster-transfer", AtLeader),
	replica.Remove:       defineChange("cluster-remove", AtLeader),
	replica.Upgrade:      defineChange("cluster-upgrade", AtEveryLeader),
	replica.Evict:        defineChange("cluster-evict", AtEveryLeader),
	replica.LimitMemory:  defineChange("cluster-memlimit", AtEveryLeader),
	replica.RecordBackup: defineChange("cluster-backup", AtCoordinator),
}

func defineChange(name string, place Place) Operation[replica.Request, ChangeReply] {
	return define[replica.Request, ChangeReply](Row{Name: name, Place: place, Audited: true, Repeatable: true})
}

// ChangeCall returns the call of one of the Changes.
func ChangeCall(q replica.Request) Call { return Changes[q.Kind].NewCall(q) }

// Commands has the operation for each kind of shard.Command.
var Commands = map[shard.CommandKind]Operation[CommandRequest, CommandReply]{
	shard.Enable:  defineCommand(Row{Name: "shard-enable", Audited: true, Repeatable: true}),
	shard.Add:     defineCommand(Row{Name: "shard-add", Repeatable: true}),
	shard.Update:  defineCommand(Row{Name: "shard-update", Repeatable: true}),
	shard.Remove:  defineCommand(Row{Name: "shard-remove", Audited: true, Repeatable: true}),
	shard.Keep:    defineCommand(Row{Name: "shard-keep", Audited: true, Repeatable: true}),
	shard.Abandon: defineCommand(Row{Name: "shard-abandon", Audited: true, Repeatable: true}),
	shard.Backup:  defineCommand(Row{Name: "shard-backup", Audited: true}),
	shard.Arrange: defineCommand(Row{Name: "shard-arrange", Audited: true, Repeatable: true}),
	shard.Close:   defineCommand(Row{Name: "shard-close", Audited: true}),
	shard.Reset:   defineCommand(Row{Name: "shard-reset", Audited: true, Repeatable: true}),
	shard.Verify:  defineCommand(Row{Name: "shard-verify", Audited: true, Repeatable: true}),
	shard.Open:    defineCommand(Row{Name: "shard-open", Audited: true, Repeatable: true}),
}

func defineCommand(row Row) Operation[CommandRequest, CommandReply] {
	row.Place = AtCoordinator
	return define[CommandRequest, CommandReply](row)
}

// None is the request or the reply of an operation that needs none.
type None struct{}

// An IDReply names the restore that has taken a piece.
type IDReply struct{ ID uint64 }

// A Sender is what a node says about itself in every reply, also with an Error.
type Sender struct {
	Cluster   uint64 // its group, or 0 if it is not a member yet
	Shard     int
	Restoring bool // it has not seen the end of a restore

	// A node that is not a member yet sets these, and fails every call.
	Empty     *founding.State
	Candidate *Candidate
}

// A Candidate is what an empty node tells a Creation, besides its founding.State.
type Candidate struct {
	Instance     uint64   `json:"instance"` // random at each start; unlike Process, no permit changes it
	Join         []string `json:"join"`
	EnableShards bool     `json:"enable_shards,omitempty"`
	Users        bool     `json:"users,omitempty"`
	ClientCA     bool     `json:"client_ca,omitempty"`
}

// A DescribeRequest asks a node about itself. A release that lacks one of the options ignores it.
type DescribeRequest struct {
	Locate   bool // the reply has Catalog, Members and Join
	Activity bool // the NodeStatus has its Activity
	Captured bool // the NodeStatus has Captured
}

// A DescribeReply describes one node.
type DescribeReply struct {
	Sender
	Node    *NodeStatus        // nil with an error
	Health  []health.Condition // of its group
	Backups health.BackupRecord

	Catalog *shard.Catalog   // nil without shards
	Members group.Membership // only with a Catalog
	Join    []string         // the addresses that it joins; only while it is Restoring
}

// Doubts describes the transactions whose outcome only shard 0 knows. The other shards report them.
type Doubts struct {
	Parts   []shard.Doubt `json:"parts,omitempty"`
	Omitted int           `json:"omitted,omitempty"` // further parts
	Silent  []int         `json:"silent,omitempty"`  // shards that have not answered
}

// An OverrunsReply has the exceeded quotas, the fullest first.
type OverrunsReply struct{ Overruns []Overrun }

// An Overrun is a quota that its unevictable data exceeds, on the shard where it is fullest. A restore can cause one.
type Overrun struct {
	Prefix []byte `json:"prefix"`
	Shard  int    `json:"shard"`
	Size   int64  `json:"size"` // of the quota, in bytes
	Used   int64  `json:"used"`
}

// A RecordsRequest asks for the committed records from a position on, without the first Offset bytes.
type RecordsRequest struct {
	From   uint64 `json:"from"`
	Offset int    `json:"offset,omitempty"`
}

// A RecordsPage holds consecutive records. First exceeds the requested position if the log begins later.
type RecordsPage struct {
	First   uint64   `json:"first"`
	Records [][]byte `json:"records"`
	Partial bool     `json:"partial,omitempty"` // there is one record, and it continues

	Gaps map[int]uint64 `json:"gaps,omitempty"` // the positions that are skipped before a record, by its index
}

// A SnapshotRequest makes the receiver take a snapshot that includes an entry of the Raft log.
type SnapshotRequest struct{ Index uint64 }

// A Permit lets one process with an empty directory found a cluster, as --bootstrap does. It is never stored.
type Permit struct {
	Instance uint64            `json:"instance"` // of the Candidate
	Settings founding.Settings `json:"settings"`
}

// PermitLifetime is how long a Permit lasts without a renewal, as after a power failure of the caller's machine.
const PermitLifetime = 10 * time.Second

// Process returns the founding.Node.Process of the candidate under this permit.
func (p Permit) Process() uint64 { return (p.Instance ^ p.Settings.Permit) | 1 }

// A PermitRequest grants a permit to an empty node, or renews one that is still valid.
type PermitRequest struct {
	Permit
	Renew bool `json:"renew,omitempty"`
}

// A PermitReply comes with an Error, which says what the node waits for, or why it has refused.
type PermitReply struct{ Accepted bool }

// A BeginRestoreRequest begins a restore. It changes nothing if the cluster is not empty or too small.
type BeginRestoreRequest struct {
	ID     uint64 // random, and not 0
	Backup BackupSummary
}

// A Begun is a restore that has begun.
type Begun struct {
	ID uint64

	// NewTokens asks for items with FreshCAS and position 0, which get new CAS tokens.
	NewTokens bool

	// Attempt is the token of the attempt that the node has begun for BackupSummary.Close, or 0.
	Attempt uint64

	// Lanes is how many blocks the node takes at a time.
	Lanes int
}

// A PieceRequest carries a piece of a block of the restore ID.
type PieceRequest struct {
	ID    uint64
	Lane  int
	Piece []byte
	More  bool // the block continues
}

// A JoinRequest admits the caller as a learner.
type JoinRequest struct {
	Member      group.Member // without its ID, and with a random Token
	MaxItemSize int64
}

// A JoinReply has the ID of the new member.
type JoinReply struct {
	Sender
	ID uint64
}

// A ChangeReply is the result of one of the Changes.
type ChangeReply struct {
	ID       uint64 // the new leader, or the removed node
	From, To int    // the lowest format version of any shard, before and after an upgrade
}

// A CommandRequest has the coordinator run a command.
type CommandRequest struct {
	Command shard.Command

	// The settings of a node that asks for shard.Add.
	MaxItemSize  int64
	Protection   health.Protection
	EnableShards bool
}

// A CommandReply describes the cluster after a command.
type CommandReply struct {
	Sender
	Catalog *shard.Catalog // also with shard.ErrExists and shard.ErrUnlisted

	// The settings of shard 0, which a new shard takes.
	Version     int
	Eviction    store.Eviction
	MemoryLimit int64
}
