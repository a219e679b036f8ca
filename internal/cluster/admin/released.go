package admin

// A request and a reply are each one JSON object. A call names its operation, as in {"op": NAME, "args": {...}}, and
// gets {"result": {...}}. The operations of releases up to 0.6.0 have top-level fields instead, and the
// operation follows from which of those are set.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/health"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

type jsonRequest struct {
	Change       *replica.Request   `json:"change,omitempty"`
	MaxItemSize  int64              `json:"max_item_size,omitempty"`
	Forwarded    bool               `json:"forwarded,omitempty"`
	Wait         time.Duration      `json:"wait,omitempty"`
	Records      *RecordsRequest    `json:"records,omitempty"`
	Restore      *jsonRestore       `json:"restore,omitempty"`
	Snapshot     uint64             `json:"snapshot,omitempty"`
	Inquire      bool               `json:"inquire,omitempty"`
	Activity     bool               `json:"activity,omitempty"`
	Overruns     bool               `json:"overruns,omitempty"`
	Captured     bool               `json:"captured,omitempty"`
	Command      *shard.Command     `json:"command,omitempty"`
	Shard        *int               `json:"shard,omitempty"`
	Locate       bool               `json:"locate,omitempty"`
	Users        bool               `json:"users,omitempty"`
	ClientCA     bool               `json:"client_ca,omitempty"`
	EnableShards bool               `json:"enable_shards,omitempty"`
	Permit       *PermitRequest     `json:"permit,omitempty"`
	ForClient    *health.Protection `json:"for_client,omitempty"`
	Op           string             `json:"op,omitempty"`
	Args         json.RawMessage    `json:"args,omitempty"`
}

type jsonRestore struct {
	ID    uint64         `json:"id"`
	Begin *BackupSummary `json:"begin,omitempty"`
	Lane  int            `json:"lane,omitempty"`
	More  bool           `json:"more,omitempty"`
}

// pieceSeparator ends the JSON of a request if the piece of a restore follows. No JSON contains it.
const pieceSeparator = 0

type jsonReply struct {
	Error       string              `json:"error,omitempty"`
	Retry       bool                `json:"retry,omitempty"`
	Cluster     uint64              `json:"cluster"`
	Shard       int                 `json:"shard,omitempty"`
	Cause       int                 `json:"cause,omitempty"` // 1 plus an index of causes, or 0
	Catalog     []byte              `json:"catalog,omitempty"`
	Members     group.Membership    `json:"members,omitzero"`
	Status      Status              `json:"status,omitzero"`
	ID          uint64              `json:"id,omitempty"`
	From        int                 `json:"from,omitempty"`
	To          int                 `json:"to,omitempty"`
	Eviction    store.Eviction      `json:"eviction,omitempty"`
	MemoryLimit int64               `json:"memory_limit,omitempty"`
	NewTokens   bool                `json:"new_tokens,omitempty"`
	Attempt     uint64              `json:"attempt,omitempty"`
	Lanes       int                 `json:"lanes,omitempty"`
	Restoring   bool                `json:"restoring,omitempty"`
	Join        []string            `json:"join,omitempty"`
	Health      []health.Condition  `json:"health,omitempty"`
	Backups     health.BackupRecord `json:"backups,omitzero"`
	Unprotected bool                `json:"unprotected,omitempty"`
	Overruns    []Overrun           `json:"overruns,omitempty"`
	Records     RecordsPage         `json:"records,omitzero"`
	Doubts      *Doubts             `json:"doubts,omitempty"`
	Empty       *founding.State     `json:"empty,omitempty"`
	Candidate   *Candidate          `json:"candidate,omitempty"`
	Permitted   bool                `json:"permitted,omitempty"`
	Result      json.RawMessage     `json:"result,omitempty"`
}

// causes are the errors that keep their identity in a reply. New ones go at the end.
var causes = []error{
	backend.ErrUnavailable, shard.ErrStopped, shard.ErrDisabled, shard.ErrExists, shard.ErrUnlisted,
	shard.ErrNotRestoring, shard.ErrSuperseded, ErrUnsupported,
}

// releasedRows are the operations of the releases up to 0.6.0, besides Changes and Commands. The list never grows.
var releasedRows = []*Row{
	Survey.Row, Describe.Row, ListDoubts.Row, ListOverruns.Row, ReadRecords.Row, TakeSnapshot.Row, GrantPermit.Row,
	BeginRestore.Row, SendPiece.Row, Join.Row,
}

// isNamed reports whether the call has "op" and "args".
func (c Call) isNamed() bool {
	switch c.Request.(type) {
	case *replica.Request, *CommandRequest:
		return false
	}
	return !slices.Contains(releasedRows, c.Row)
}

// encode returns a request in two parts, of which the second may be large.
func (c Call) encode() (head, piece []byte) {
	j := jsonRequest{Forwarded: c.Forwarded, Wait: c.Wait, Shard: c.Shard, ForClient: c.ForClient}
	if c.isNamed() {
		j.Op, j.Args = c.Name, marshal(c.Request)
		return marshal(j), nil
	}
	j.setRequest(c)
	if q, ok := c.Request.(*PieceRequest); ok {
		return append(marshal(j), pieceSeparator), q.Piece
	}
	return marshal(j), nil
}

func (j *jsonRequest) setRequest(c Call) {
	switch c.Row { // those without arguments
	case ListDoubts.Row:
		j.Inquire, j.Forwarded = true, true
	case ListOverruns.Row:
		j.Overruns = true
	}
	switch q := c.Request.(type) {
	case *DescribeRequest:
		j.Locate, j.Activity, j.Captured, j.Forwarded = q.Locate, q.Activity, q.Captured, true
	case *RecordsRequest:
		j.Records, j.Forwarded = q, true
	case *SnapshotRequest:
		j.Snapshot, j.Forwarded = q.Index, true
	case *PermitRequest:
		j.Permit, j.Forwarded = q, true
	case *BeginRestoreRequest:
		j.Restore = &jsonRestore{ID: q.ID, Begin: &q.Backup}
	case *PieceRequest:
		j.Restore = &jsonRestore{ID: q.ID, Lane: q.Lane, More: q.More}
	case *JoinRequest:
		j.Change, j.MaxItemSize = &replica.Request{Kind: replica.Join, Member: q.Member}, q.MaxItemSize
	case *replica.Request:
		j.Change = q
	case *CommandRequest:
		j.Command, j.MaxItemSize, j.EnableShards = &q.Command, q.MaxItemSize, q.EnableShards
		j.Users, j.ClientCA = q.Protection.Users, q.Protection.ClientCA
	}
}

// ParseCall reads a request, to which the Call may refer. An unknown operation fails with ErrUnsupported.
func ParseCall(request []byte) (Call, error) {
	var j jsonRequest
	head, piece, hasPiece := bytes.Cut(request, []byte{pieceSeparator})
	if err := json.Unmarshal(head, &j); err != nil {
		return Call{}, fmt.Errorf("invalid request: %w", err)
	}
	call, err := j.call(head)
	switch q, takesPiece := call.Request.(*PieceRequest); {
	case takesPiece && hasPiece:
		q.Piece = piece
	case takesPiece: // a command before 0.6.0 puts it into the JSON
		return Call{}, errors.New("this command is too old for the cluster; install the release that the cluster runs")
	case hasPiece:
		return Call{}, errors.New("invalid request: data follows a request that takes none")
	}
	call.Forwarded, call.Wait, call.Shard, call.ForClient = j.Forwarded, j.Wait, j.Shard, j.ForClient
	return call, err
}

// call identifies the operation of a request whose text is head.
func (j *jsonRequest) call(head []byte) (Call, error) {
	switch r := j.Restore; {
	case j.Op != "":
		return j.namedCall()
	case r != nil && r.Begin != nil:
		return BeginRestore.NewCall(BeginRestoreRequest{r.ID, *r.Begin}), nil
	case r != nil:
		return SendPiece.NewCall(PieceRequest{ID: r.ID, Lane: r.Lane, More: r.More}), nil
	case j.Snapshot != 0:
		return TakeSnapshot.NewCall(SnapshotRequest{j.Snapshot}), nil
	case j.Overruns:
		return ListOverruns.NewCall(None{}), nil
	case j.Inquire:
		return ListDoubts.NewCall(None{}), nil
	case j.Records != nil:
		return ReadRecords.NewCall(*j.Records), nil
	case j.Permit != nil:
		return GrantPermit.NewCall(*j.Permit), nil
	case j.Command != nil:
		return j.commandCall()
	case j.Change != nil:
		return j.changeCall()
	case j.Forwarded:
		return Describe.NewCall(DescribeRequest{Locate: j.Locate, Activity: j.Activity, Captured: j.Captured}), nil
	}
	strict := json.NewDecoder(bytes.NewReader(head))
	strict.DisallowUnknownFields()
	if strict.Decode(j) != nil {
		return Call{}, unknownOperation(string(head))
	}
	return Survey.NewCall(None{}), nil
}

func (j *jsonRequest) namedCall() (Call, error) {
	row := rows[j.Op]
	if row == nil {
		return Call{}, unknownOperation(j.Op)
	}
	call := Call{Row: row, Request: row.newRequest()}
	if !call.isNamed() {
		return Call{}, unknownOperation(j.Op)
	}
	if err := json.Unmarshal(j.Args, call.Request); err != nil {
		return Call{}, fmt.Errorf("invalid request: %w", err)
	}
	return call, nil
}

func (j *jsonRequest) commandCall() (Call, error) {
	op, ok := Commands[j.Command.Kind]
	if !ok {
		return Call{}, unknownOperation("shard-" + string(j.Command.Kind))
	}
	return op.NewCall(CommandRequest{
		Command: *j.Command, MaxItemSize: j.MaxItemSize, EnableShards: j.EnableShards,
		Protection: health.Protection{Users: j.Users, ClientCA: j.ClientCA},
	}), nil
}

func (j *jsonRequest) changeCall() (Call, error) {
	if j.Change.Kind == replica.Join {
		return Join.NewCall(JoinRequest{j.Change.Member, j.MaxItemSize}), nil
	}
	op, ok := Changes[j.Change.Kind]
	if !ok {
		return Call{}, unknownOperation("cluster-" + string(j.Change.Kind))
	}
	return op.NewCall(*j.Change), nil
}

// EncodeReply returns the reply to a call. Either of reply and err may be nil. A Sender within reply is ignored.
func EncodeReply(call Call, from Sender, reply any, err error) []byte {
	j := jsonReply{
		Cluster: from.Cluster, Shard: from.Shard, Restoring: from.Restoring, Empty: from.Empty, Candidate: from.Candidate,
	}
	if err != nil {
		j.Error, j.Retry, j.Unprotected = err.Error(), IsTemporary(err), errors.Is(err, ErrUnprotected)
		j.Cause = 1 + slices.IndexFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
	}
	switch {
	case reply == nil:
	case call.isNamed():
		j.Result = marshal(reply)
	default:
		j.setReply(reply, err == nil)
	}
	return marshal(j)
}

func (j *jsonReply) setReply(reply any, succeeded bool) {
	switch r := reply.(type) {
	case *Status:
		j.Status = *r
	case *DescribeReply:
		if r.Node != nil {
			j.Status.Nodes = []NodeStatus{*r.Node}
		}
		j.Health, j.Backups = r.Health, r.Backups
		j.Catalog, j.Members, j.Join = encodeCatalog(r.Catalog), r.Members, r.Join
	case *Doubts:
		if succeeded {
			j.Doubts = r
		}
	case *OverrunsReply:
		j.Overruns = r.Overruns
	case *RecordsPage:
		j.Records = *r
	case *PermitReply:
		j.Permitted = r.Accepted
	case *Begun:
		j.ID, j.NewTokens, j.Attempt, j.Lanes = r.ID, r.NewTokens, r.Attempt, r.Lanes
	case *IDReply:
		j.ID = r.ID
	case *JoinReply:
		j.ID = r.ID
	case *ChangeReply:
		j.ID, j.From, j.To = r.ID, r.From, r.To
	case *CommandReply:
		j.Catalog, j.To, j.Eviction, j.MemoryLimit = encodeCatalog(r.Catalog), r.Version, r.Eviction, r.MemoryLimit
	}
}

// parseReply returns the results of Client.Send for the reply from addr.
func (c Call) parseReply(data []byte, addr string) (reply any, err error) {
	var j jsonReply
	reply = c.newReply()
	err = json.Unmarshal(data, &j)
	if err == nil && j.Result != nil {
		err = json.Unmarshal(j.Result, reply)
	}
	if err != nil {
		return nil, fmt.Errorf("invalid answer from %s: %w", addr, err)
	}
	if embedding, ok := reply.(interface{ setSender(Sender) }); ok {
		embedding.setSender(Sender{j.Cluster, j.Shard, j.Restoring, j.Empty, j.Candidate})
	}
	if j.Result == nil {
		j.getReply(reply)
	}
	return reply, j.failure()
}

func (s *Sender) setSender(from Sender) { *s = from }

func (j *jsonReply) getReply(reply any) {
	catalog, _ := shard.ParseCatalog(j.Catalog) // nil if there is none
	switch r := reply.(type) {
	case *Status:
		*r = j.Status
	case *DescribeReply:
		*r = DescribeReply{r.Sender, nil, j.Health, j.Backups, catalog, j.Members, j.Join}
		if len(j.Status.Nodes) == 1 {
			r.Node = &j.Status.Nodes[0]
		}
	case *Doubts:
		*r = *cmp.Or(j.Doubts, r)
	case *OverrunsReply:
		r.Overruns = j.Overruns
	case *RecordsPage:
		*r = j.Records
	case *PermitReply:
		r.Accepted = j.Permitted
	case *Begun:
		*r = Begun{j.ID, j.NewTokens, j.Attempt, j.Lanes}
	case *IDReply:
		r.ID = j.ID
	case *JoinReply:
		r.ID = j.ID
	case *ChangeReply:
		*r = ChangeReply{j.ID, j.From, j.To}
	case *CommandReply:
		*r = CommandReply{r.Sender, catalog, j.To, j.Eviction, j.MemoryLimit}
	}
}

// failure returns the Error that the node reports, or nil.
func (j *jsonReply) failure() error {
	if j.Error == "" {
		return nil
	}
	failure := &Error{Text: j.Error, Temporary: j.Retry}
	switch {
	case j.Unprotected:
		failure.Cause = ErrUnprotected
	case j.Cause >= 1 && j.Cause <= len(causes):
		failure.Cause = causes[j.Cause-1]
	}
	return failure
}

func encodeCatalog(c *shard.Catalog) []byte {
	if c == nil {
		return nil
	}
	return c.Encode()
}

// marshal cannot fail, because requests and replies have only numbers and strings.
func marshal(v any) []byte {
	data, _ := json.Marshal(v)
	return data
}
