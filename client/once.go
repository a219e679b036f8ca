package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/wire"
)

// With Config.ExactlyOnce, every write is a transaction with a request ID. The server logs the result
// under that ID, so the call can be sent again until it is answered.

var errNoRequestIDs = errors.New("Config.ExactlyOnce requires a WeensyDB server")

// checkRequestIDs fails unless the server accepts request IDs. Another would leave the transaction open.
func (n *conn) checkRequestIDs() error {
	var r wire.Reply
	if err := n.Ask(protocol.AppendCommitOnce(nil, "probe"), &r); err != nil {
		return err
	}
	switch line := string(r.Line); line {
	case wire.ErrNoTransaction:
		return nil
	case wire.ErrUnknown:
		return errNoRequestIDs
	default:
		return fmt.Errorf("Config.ExactlyOnce: %w", refusal(line))
	}
}

// commitOnce ends the transaction in c with a new request ID.
func (c *call) commitOnce() {
	c.once, c.known, c.shard = true, true, 0 // shard 0 stores the results
	c.request = protocol.AppendCommitOnce(c.request, rand.Text())
}

// doOnce is do for a call with a single write.
func (cl *Client) doOnce(ctx context.Context, c *call, keys []string) error {
	begin, size := protocol.AppendBegin(nil), len(c.request)
	c.request = slices.Insert(c.request, 0, begin...)
	c.ours, c.single, c.commands = true, true, 1
	c.commitOnce()
	err := cl.do(ctx, c, keys)
	if err != nil || c.want != wire.ReplyDeleted || c.tried || !errors.Is(c.refusal, ErrNoMemory) {
		return err
	}
	// A full database cannot store the result, but must still accept deletes.
	c.request, c.commands, c.callMode = c.request[len(begin):][:size], 0, callMode{}
	return cl.do(ctx, c, keys)
}

// singleFailures are the errors of a single write, by the reason for which its transaction was aborted.
var singleFailures = map[string]error{"NF": ErrNotFound, "NOT_FOUND": ErrNotFound, "NS": ErrNotStored, "EX": ErrExists}

// isStoredFailure reports whether the server logs err under the request ID, so that no other attempt can succeed.
func isStoredFailure(err error) bool {
	return slices.Contains([]error{ErrNotFound, ErrNotStored, ErrExists, ErrNotNumber, ErrAborted, ErrLost}, err)
}
