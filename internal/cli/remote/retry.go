package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weensydb/client"
	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/cli/exit"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// A Window returns for how long an operation is repeated after err. 0 means that err is final.
type Window func(err error) time.Duration

// A Retrier repeats operations whose callers know that to be safe. It is reset only when a retry succeeds: once a window
// is used up, each further operation gets one immediate retry, so that a permanent condition costs the window only once.
type Retrier struct {
	Window Window
	Waited time.Duration
}

// Run calls try until it succeeds, the window of its error is used up, or ctx is done.
func (r *Retrier) Run(ctx context.Context, try func() error) error {
	err := try()
	backoff := handshake.NewBackoff(20*time.Millisecond, 200*time.Millisecond)
	for retried := false; err != nil; retried = true {
		began, window := time.Now(), r.Window(err)
		usedUp := r.Waited >= window
		if window == 0 || usedUp && retried || !usedUp && !backoff.Pause(ctx) {
			break
		}
		err = try()
		if r.Waited += time.Since(began); err == nil {
			r.Waited = 0
		}
	}
	return err
}

// Retry is Retrier.Run for a single operation.
func Retry(window Window, try func() error) error {
	return (&Retrier{Window: window}).Run(context.Background(), try)
}

// WhileHeld is the Window of a request for a key that a prepared transaction may hold.
func WhileHeld(timeout time.Duration) Window {
	return func(err error) time.Duration {
		if Reason(err) == wire.ErrHeld {
			return timeout
		}
		return 0
	}
}

// declined are the replies which say that the server has not executed a request, and may do so later.
var declined = []string{
	wire.ErrNotLeader, wire.ErrNoLeader, wire.ErrShard, wire.ErrShardBusy, wire.ErrOverloaded, wire.ErrManyConns, wire.ErrHeld,
}

// An import also waits out the replies that begin like these. Those that are spelled out are memcached's.
var (
	passing = slices.Concat(declined, []string{
		wire.ErrManyUserConns,
		"BUSY",                         // another crawl is running
		"ERROR locked try again later", // the hash table is growing
		"SERVER_ERROR refcount overflow",
	})
	mayBePermanent = []string{
		"SERVER_ERROR out of memory",      // has many endings
		"ERROR an unknown error happened", // the crawler could not start
		"SERVER_ERROR backend failure",    // of the built-in proxy
	}
)

// ShortRetry limits the retries of a reply that may well be permanent, such as the "out of memory" of a full store.
const ShortRetry = 3 * time.Second

// Transient is the Window of the replies that an import waits out.
func Transient(timeout time.Duration) Window {
	return func(err error) time.Duration {
		reply := Reason(err)
		begins := func(prefix string) bool {
			return len(reply) >= len(prefix) && strings.EqualFold(reply[:len(prefix)], prefix)
		}
		switch {
		case slices.ContainsFunc(passing, begins):
			return timeout
		case slices.ContainsFunc(mayBePermanent, begins):
			return min(timeout, ShortRetry)
		}
		return 0
	}
}

var abortedPrefix = lazyregexp.New(`^ABORTED \d+ `)

// Reason returns the reply with which the server has refused a request, also within a transaction, or "".
func Reason(err error) string {
	reply, _ := errors.AsType[ReplyError](err)
	return abortedPrefix().ReplaceAllString(string(reply), "")
}

// IsUnknownOutcome reports whether err leaves open if a request was executed, as after a failover.
func IsUnknownOutcome(err error) bool {
	return Reason(err) == wire.ErrOutcome || exit.Code(err) == exit.CodeUnreachable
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
	unreachable := exit.Code(err) == exit.CodeUnreachable
	return unreachable || HasReply(err, wire.ErrOutcome, wire.ErrStorage) || HasReply(err, declined...)
}

// HasReply reports whether err is one of these error lines of the server, or a transaction that it has aborted.
func HasReply(err error, lines ...string) bool {
	text := fmt.Sprint(err) // the Go client ends it with a reply that it does not know
	if reply, ok := errors.AsType[ReplyError](err); ok {
		text = string(reply)
	}
	return slices.ContainsFunc(lines, func(line string) bool { return strings.HasSuffix(text, line) })
}
