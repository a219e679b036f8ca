// Package shard divides a database among Raft groups.
package shard

import (
	"errors"
	"log/slog"
	"time"

	"weensydb/internal/backend"
	"weensydb/store"
)

// An Engine executes the requests of one shard. Its barriers are rounds.
type Engine interface {
	Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool
	Now() int64
}

// Config configures a Leader. No function blocks.
type Config struct {
	Shard  int
	Group  uint64 // the cluster ID of this Raft group
	Name   string // short, and never used by another Leader of any group, term or process
	Table  *store.Table
	Engine Engine

	// Confirm calls done when the open round has completed in this term, and otherwise never.
	Confirm func(done func())
	// Send passes a message to Handle on the leader of a group, possibly more than once. It calls done
	// once, with the reply or else nil. The group may be in no catalog that this node has seen.
	Send func(to Shard, message []byte, done func(reply []byte))
	// Announce passes an encoded Catalog to the routers of all channels, present and future. If shards
	// are enabled, NewLeader calls it.
	Announce func(catalog []byte)
	// Capture starts the snapshot of the backup with an ID, while all slots are held. It is repeated
	// as long as it returns store.LogBusy, and returns store.OK once the snapshot has its position.
	Capture func(id uint64) store.Status

	Now    func() time.Duration // a monotonic clock
	Wake   func()               // asks for a call of Advance
	Wait   time.Duration        // for an unavailable shard
	Logger *slog.Logger
}

// A Leader is the leader of a shard, from when it admits requests until it resigns or is deposed. It is a
// participant, and on shard 0 also the coordinator. Until shards are enabled, it does nothing.
type Leader struct{ config Config }

// NewLeader restricts the Table to the slots of its shard. No request may be in progress.
func NewLeader(c Config) *Leader { return &Leader{c} }

// Execute is Engine.Execute for the requests of a channel.
func (l *Leader) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	return l.config.Engine.Execute(req, res, t)
}

// Handle answers a message, and does not block. The reply must wait for the round that is open afterwards.
func (l *Leader) Handle(message []byte) (reply []byte) { return nil }

// Slow reports whether Handle may take milliseconds for a message.
func Slow(message []byte) bool { return false }

// Advance does what has become possible, and returns when it must be called next, by Config.Now. The
// calls of Advance and Stop do not overlap.
func (l *Leader) Advance() (deadline time.Duration) { return l.config.Now() + time.Hour }

// Stop ends all requests and commands in progress. Afterwards only Execute, Handle and Listing use the Table.
func (l *Leader) Stop() {}

// Listing calls page, which reads the Table, if the shard's slots have the given slot.Set.Digest. It
// returns store.OK, or store.Held if slots are held, or store.Elsewhere if the digest differs. Moves
// wait for a recent listing, within a limit.
func (l *Leader) Listing(digest uint64, page func()) store.Status { page(); return store.OK }

// Stored returns the catalog in a Table, or nil if it has none. On a leader it may be uncommitted.
func Stored(t *store.Table) *Catalog { return nil }

// A Command asks the coordinator for a change. All but Backup are safe to repeat.
type Command struct {
	Kind     CommandKind `json:"kind"`
	Shard    Shard       `json:"shard"` // its State is ignored
	Replaces uint64      `json:"replaces,omitempty"`
	Backup   uint64      `json:"backup,omitempty"` // see Config.Capture
}

// A CommandKind says what a Command does.
type CommandKind string

// The kinds of commands.
const (
	Enable CommandKind = "enable" // creates the catalog; Shard describes shard 0
	Add    CommandKind = "add"    // lists a new Shard, or fails with ErrExists
	Update CommandKind = "update" // sets the Voters and Addresses of Shard, and after a recovery its Group, which Replaces another
	Remove CommandKind = "remove" // begins to empty the shard Shard.ID, which is then deleted
	Backup CommandKind = "backup" // calls Config.Capture on all serving shards at one instant
)

// Errors of a Command.
var (
	ErrStopped  = errors.New("the coordinator has changed")
	ErrDisabled = errors.New("shards are not enabled; run 'weensydb cluster shard enable' first")
	ErrExists   = errors.New("the shard exists already")
	ErrUnlisted = errors.New("the shard was removed, or replaced by a recovery")
)

// Submit runs a command on shard 0. done gets the committed catalog, also with ErrExists and ErrUnlisted. After
// a Backup, that has the owners at the instant of the snapshots. done must not block.
func (l *Leader) Submit(c Command, done func(*Catalog, error)) { done(nil, ErrDisabled) }

// Progress describes the coordinator's work on the balance.
type Progress struct {
	Moving  bool   `json:"moving"`            // the shards are not in balance yet, or one is leaving
	Move    *Move  `json:"move,omitempty"`    // in progress
	Problem string `json:"problem,omitempty"` // why slots cannot move

	// Counted by this Leader.
	Moves        uint64 `json:"moves"`
	FailedMoves  uint64 `json:"failed_moves"`
	MovedBytes   uint64 `json:"moved_bytes"`
	Transactions uint64 `json:"transactions"` // committed across shards
}

// A Move is the transfer of some slots.
type Move struct {
	From  int   `json:"from"`
	To    int   `json:"to"`
	Slots int   `json:"slots"`
	Done  int64 `json:"done"` // bytes
	Total int64 `json:"total"`
}

// Progress may be called from any goroutine.
func (l *Leader) Progress() Progress { return Progress{} }

// Probe returns the message that raises a shard to a position, if it is behind, and asks for a Report.
func Probe(position uint64) []byte { return nil }

// A Report is the reply to a Probe.
type Report struct {
	Position uint64 // it may be below the one asked for, if the log had no room
	Version  uint64 // of the installed catalog
	Held     bool   // slots are held
	// Unsettled is the position of the oldest promise of a transaction that may have been acknowledged, or 0.
	Unsettled uint64
}

// ParseReport reports false if there was no reply.
func ParseReport(reply []byte) (Report, bool) { return Report{}, false }

// A Splitter divides the windows of a node's clients among the shards. It is safe for concurrent use.
type Splitter struct {
	Catalog func() *Catalog // the newest that the node has seen; not nil
	// Route is route.Sender.Send for the channel to a shard.
	Route func(to *Shard, w *backend.Window, t *backend.Ticket, waiter bool)
	// Isolated reports whether clients should try another node: this one is stopping, or reaches no shard.
	Isolated func() bool

	Now   func() time.Duration // a monotonic clock
	After func(pause time.Duration, f func())
	Wait  time.Duration // for a slot that no shard serves
}

// Send is route.Sender.Send for the whole cluster.
func (s *Splitter) Send(w *backend.Window, t *backend.Ticket, waiter bool) {
	s.Route(s.Catalog().Find(0), w, t, waiter)
}
