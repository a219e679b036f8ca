package transaction

import (
	"context"

	"weensydb/machine"
)

// decisions is where a Manager keeps its decisions: a journal of its own, or a register that
// it shares with others.
type decisions interface {
	// begin returns the ID of a new transaction, which no other ever has, and room for its decision.
	begin(ctx context.Context, workers []machine.NodeID) (id string, r room, err error)

	// decide makes a decision to commit durable. After any error but errNotCommitted, the
	// outcome is unknown.
	decide(id string, decision []byte, r room) error

	// release gives back the room of a transaction that is aborted.
	release(room)

	// forget drops a transaction that is aborted, or committed everywhere.
	forget(id string)

	// verdict returns commit.Commit, Abort or Wait for a prepared transaction that the Manager
	// is not running.
	verdict(ctx context.Context, id string) (string, error)

	close() error
}
