package admin

import (
	"context"
	"time"

	"weensydb/internal/backend/health"
)

// A Place says which node runs an operation.
type Place int

// The places of operations.
const (
	AtNode        Place = iota // the node that receives the call
	AtOwnLeader                // the leader of that node's shard
	AtLeader                   // the leader of Call.Shard, which may be omitted if there is only one shard
	AtEveryLeader              // the leaders of all shards, unless Call.Shard names one
	AtCoordinator              // the leader of shard 0
)

// A Row holds the properties of an operation.
type Row struct {
	Name       string // in the audit log and on the wire
	Place      Place
	Audited    bool
	Repeatable bool // a node may forward it again, although a leader may have run it

	newRequest, newReply func() any
}

// rows has all operations by name. It is complete when the package is initialized.
var rows = map[string]*Row{}

// An Operation is a Row with the types of its request and its reply.
type Operation[Request, Reply any] struct{ *Row }

func define[Request, Reply any](row Row) Operation[Request, Reply] {
	row.newRequest = func() any { return new(Request) }
	row.newReply = func() any { return new(Reply) }
	rows[row.Name] = &row
	return Operation[Request, Reply]{&row}
}

// A Call is a request of any operation, on its way to the node that runs it.
type Call struct {
	*Row
	Request any // a pointer to the operation's request type

	Forwarded bool          // the receiver runs it, and does not look for a leader
	Wait      time.Duration // for a leader, at most; 0: as long as the receiver's settings allow
	Shard     *int          // see Place

	// ForClient is set in a call that a node makes for one of its clients, and says how it checks them.
	ForClient *health.Protection
}

// NewCall returns a call of the operation, for Client.Send.
func (op Operation[Request, Reply]) NewCall(q Request) Call { return Call{Row: op.Row, Request: &q} }

// Call runs the operation through the client's node. With an Error, the reply may still have content.
func (op Operation[Request, Reply]) Call(ctx context.Context, c Client, q Request) (Reply, error) {
	call := op.NewCall(q)
	if op.Place == AtLeader || op.Place == AtEveryLeader {
		call.Shard = c.Shard
	}
	reply, err := c.Send(ctx, call)
	return As[Reply](reply), err
}

// As returns the reply to a Call as its own type. It is the zero value if there was no reply.
func As[Reply any](reply any) (typed Reply) {
	if reply == nil {
		return typed
	}
	return *reply.(*Reply)
}

// Handlers are the functions with which a node runs operations.
type Handlers map[*Row]func(ctx context.Context, request any) (reply any, err error)

// Handle adds the function that runs the operation at its Place.
func (op Operation[Request, Reply]) Handle(h Handlers, run func(context.Context, Request) (Reply, error)) {
	h[op.Row] = func(ctx context.Context, request any) (any, error) {
		reply, err := run(ctx, *request.(*Request))
		return &reply, err
	}
}

// Run passes a call to its handler.
func (h Handlers) Run(ctx context.Context, call Call) (reply any, err error) {
	run := h[call.Row]
	if run == nil {
		return nil, unknownOperation(call.Name)
	}
	return run(ctx, call.Request)
}
