package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/health"
	"weensydb/store"
)

// Errors that stop a node permanently: it is no longer a member, or has lost part of its log.
var (
	ErrRemoved = replica.ErrRemoved
	ErrLostLog = replica.ErrLostLog
)

// An Admin administers a cluster through the cluster port of any node, which forwards changes to
// the leader.
type Admin struct {
	Addr  string
	Key   *transport.Key
	Shard *int // that a change concerns; with several shards, Transfer and Remove need it
}

func (a Admin) dialer() transport.Dialer { return transport.Dialer{Key: a.Key} }

// Status describes every member. It works without a quorum.
func (a Admin) Status(ctx context.Context) (Status, error) {
	answer, err := exchange(ctx, a.dialer(), a.Addr, 0, &peerCall{})
	return answer.Status, err
}

// Transfer makes another voter the leader, and returns it. With 0 the leader chooses.
func (a Admin) Transfer(ctx context.Context, to uint64) (leader uint64, err error) {
	answer, err := a.change(ctx, replica.Transfer, to)
	return answer.ID, err
}

// Remove removes a node. A learner that has caught up takes a voter's place; if there is none,
// another voter becomes a learner, so that the number of voters stays odd.
func (a Admin) Remove(ctx context.Context, id uint64) error {
	_, err := a.change(ctx, replica.Remove, id)
	return err
}

// Upgrade commits the newest format version that every member of every shard supports.
func (a Admin) Upgrade(ctx context.Context) (from, to int, err error) {
	status, err := a.Status(ctx)
	if err != nil {
		return 0, 0, err
	}
	answer, postponed := status.postponeUpgrade() // a node of version 0.3.0 would not check this
	if postponed {
		return answer.From, answer.To, answer.err()
	}
	answer, err = a.change(ctx, replica.Upgrade, 0)
	return answer.From, answer.To, err
}

// EnableShards lets nodes join other shards than 0. It cannot be undone.
func (a Admin) EnableShards(ctx context.Context) error {
	_, err := a.atLeader(ctx, &peerCall{Command: &shard.Command{Kind: shard.Enable}})
	return err
}

// RemoveShard begins to move the slots of a shard to the others. When it has none, its nodes stop.
func (a Admin) RemoveShard(ctx context.Context, id int) error {
	_, err := a.atLeader(ctx, &peerCall{Command: &shard.Command{Kind: shard.Remove, Shard: shard.Shard{ID: id}}})
	return err
}

func (a Admin) change(ctx context.Context, kind replica.RequestKind, id uint64) (answer, error) {
	return a.atLeader(ctx, &peerCall{Change: &replica.Request{Kind: kind, ID: id}, Shard: a.Shard})
}

func (a Admin) atLeader(ctx context.Context, q *peerCall) (answer, error) {
	if deadline, ok := ctx.Deadline(); ok { // so that the error is the lack of a leader, not a timeout
		q.Wait = time.Until(deadline) * 3 / 4
	}
	return exchange(ctx, a.dialer(), a.Addr, 0, q)
}

// A peerCall is a request on the cluster port, as JSON. Unless a field asks for something else, it asks for the status.
type peerCall struct {
	Change      *replica.Request `json:"change,omitempty"`
	MaxItemSize int64            `json:"max_item_size,omitempty"` // of a joining node
	Forwarded   bool             `json:"forwarded,omitempty"`     // the receiver asks no other node
	Wait        time.Duration    `json:"wait,omitempty"`          // for a leader, at most
	Records     *recordsRequest  `json:"records,omitempty"`
	Restore     *restoreRequest  `json:"restore,omitempty"`
	Snapshot    uint64           `json:"snapshot,omitempty"` // the receiver takes one that includes this entry
	Inquire     bool             `json:"inquire,omitempty"`  // the answer has Doubts
	Activity    bool             `json:"activity,omitempty"` // with Forwarded: the receiver's status has its Activity
	Overruns    bool             `json:"overruns,omitempty"` // the answer has them
	Captured    bool             `json:"captured,omitempty"` // with Forwarded: the receiver's status has it

	Command  *shard.Command `json:"command,omitempty"`
	Shard    *int           `json:"shard,omitempty"`  // of the Change
	Locate   bool           `json:"locate,omitempty"` // a node with a catalog adds it and its Members to its own status
	Users    bool           `json:"users,omitempty"`  // of a node that joins a shard, as in route.Hello
	ClientCA bool           `json:"client_ca,omitempty"`

	EnableShards bool           `json:"enable_shards,omitempty"` // with the Command Add: see Config.EnableShards
	Permit       *permitRequest `json:"permit,omitempty"`        // for an empty node; a member ignores it

	// ForClient is set in a call that a node makes for one of its clients, and says how it checks them.
	ForClient *health.Protection `json:"for_client,omitempty"`
}

// pieceSeparator ends the JSON of a peerCall if restoreRequest.Piece follows unencoded. No JSON contains it.
const pieceSeparator = 0

// parse reads a request, to which q may then refer.
func (q *peerCall) parse(request []byte) error {
	head, piece, hasPiece := bytes.Cut(request, []byte{pieceSeparator})
	if err := json.Unmarshal(head, q); err != nil || !hasPiece {
		return err
	}
	if q.Restore == nil {
		return errors.New("data follows a request that takes none")
	}
	q.Restore.Piece = piece
	return nil
}

// An answer is the reply to a peerCall.
type answer struct {
	Error   string `json:"error,omitempty"`
	Retry   bool   `json:"retry,omitempty"` // the error is the lack of a leader
	Cluster uint64 `json:"cluster"`
	Shard   int    `json:"shard,omitempty"`
	Cause   int    `json:"cause,omitempty"` // of the error: 1 plus an index of causes, or 0

	Catalog []byte           `json:"catalog,omitempty"`
	Members group.Membership `json:"members,omitzero"`

	Status Status `json:"status,omitzero"`
	ID     uint64 `json:"id,omitempty"`
	From   int    `json:"from,omitempty"`
	To     int    `json:"to,omitempty"` // the format after an upgrade, or that of shard 0 after a Command

	Eviction    store.Eviction `json:"eviction,omitempty"`     // of shard 0, after a Command
	MemoryLimit int64          `json:"memory_limit,omitempty"` // likewise

	NewTokens bool `json:"new_tokens,omitempty"` // see Begun
	Lanes     int  `json:"lanes,omitempty"`      // likewise

	Restoring bool     `json:"restoring,omitempty"` // the node that answers has not seen the end of a restore
	Join      []string `json:"join,omitempty"`      // its Config.Join, with Restoring and Locate

	Health []health.Condition `json:"health,omitempty"` // of its group, with its own status

	Backups health.BackupRecord `json:"backups,omitzero"` // likewise

	Unprotected bool `json:"unprotected,omitempty"` // the error is ErrUnprotected

	Overruns []Overrun `json:"overruns,omitempty"`

	Records recordsPage `json:"records,omitzero"`
	Doubts  *Doubts     `json:"doubts,omitempty"`

	Empty *founding.State `json:"empty,omitempty"` // from a node that is not a member yet, to every call

	Candidate *candidate `json:"candidate,omitempty"` // with Empty; version 0.5.0 reports none
	Permitted bool       `json:"permitted,omitempty"` // it has accepted the Permit
}

// exchange makes a call. The answer's Error is also returned as an error.
func exchange(ctx context.Context, d transport.Dialer, addr string, cluster uint64, q *peerCall) (a answer, err error) {
	request, _ := json.Marshal(q) // it has only numbers and strings
	reply, err := d.Call(ctx, addr, cluster, request)
	if err != nil {
		return a, err
	}
	return q.parseAnswer(reply, addr)
}

// parseAnswer returns the results of exchange for the reply from addr.
func (q *peerCall) parseAnswer(reply []byte, addr string) (a answer, err error) {
	if err := json.Unmarshal(reply, &a); err != nil {
		return answer{}, fmt.Errorf("invalid answer from %s: %w", addr, err)
	}
	if q.Command != nil && len(a.Status.Nodes) > 0 { // it has ignored the command
		a.Error = "the node runs a release without shards; restart all nodes with this one, and run 'weensydb cluster upgrade'"
	}
	return a, a.err()
}
