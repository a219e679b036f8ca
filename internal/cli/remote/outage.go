package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weensydb/client"
	"weensydb/internal/cli/exit"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// temporaryReplies say that the server cannot execute a request now, or cannot tell whether it has.
var temporaryReplies = []string{
	wire.ErrOutcome, wire.ErrStorage, wire.ErrNotLeader, wire.ErrNoLeader, wire.ErrShard, wire.ErrShardBusy,
	wire.ErrOverloaded, wire.ErrManyConns, wire.ErrHeld,
}

// IsOutage reports whether a request that has failed with err may succeed later. err is an error of this
// package, or one of the Go client that has an exit code.
func IsOutage(err error) bool {
	isAny := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}
	_, misconfigured := errors.AsType[tlsAdvice](err)
	switch {
	case err == nil, misconfigured, isAny(client.ErrLost, client.ErrDenied, handshake.ErrAuth, wire.ErrReply):
		return false
	case isAny(context.DeadlineExceeded, client.ErrShardUnavailable, client.ErrFailed, client.ErrHeld):
		return true
	}
	return exit.Code(err) == exit.CodeUnreachable || HasReply(err, temporaryReplies...)
}

// HasReply reports whether err is one of these error lines of the server, or a transaction that it has aborted.
func HasReply(err error, lines ...string) bool {
	text := fmt.Sprint(err) // the Go client ends it with a reply that it does not know
	if reply, ok := errors.AsType[ReplyError](err); ok {
		text = string(reply)
	}
	return slices.ContainsFunc(lines, func(line string) bool { return strings.HasSuffix(text, line) })
}
