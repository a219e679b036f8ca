package child

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/cli/supervise"
	"weensydb/internal/clients/handshake"
)

// A grant is a lock that is held: a server's, or one that peers agree on.
type grant interface {
	Fence() uint64
	Lost() <-chan struct{}
	Deadline() time.Time
	Unlock(context.Context) error
}

// RunLocked is RunHeld followed by the release of the lock.
func RunLocked(ctx context.Context, s *session.Session, grant grant) error {
	err := RunHeld(s, grant)
	if lost := grant.Unlock(ctx); err == nil {
		err = Explain(lost)
	}
	return err
}

// RunHeld runs the child with WEENSYDB_FENCE set, and terminates it if the lock is lost.
func RunHeld(s *session.Session, grant grant) error {
	held, end := supervise.Lease(grant.Lost(), grant.Deadline)
	defer end()
	err := Run(held, s, s.Stdin, fmt.Sprintf("WEENSYDB_FENCE=%d", grant.Fence()))
	if held.Err() != nil {
		return exit.Refused("the lock is %w while %s was running", weensydb.ErrLost, s.Child[0])
	}
	return err
}

// RunUntil runs the child under a lease that is not renewed, and stops it before the deadline, with
// the same margin as for a lock. late reports that it had to.
func RunUntil(deadline time.Time, s *session.Session, stdin io.Reader, env ...string) (late bool, err error) {
	due, cancel := context.WithDeadline(context.Background(), deadline.Add(-min(time.Until(deadline)/4, 7*time.Second)))
	defer cancel()
	return RunWhile(due, func() time.Time { return deadline }, s, stdin, env...)
}

// RunWhile runs the child until held is done, and then stops it before the deadline. late reports that it had to.
func RunWhile(
	held context.Context, deadline func() time.Time, s *session.Session, stdin io.Reader, env ...string,
) (late bool, err error) {
	lease, end := supervise.Lease(held.Done(), deadline)
	defer end()
	err = Run(lease, s, stdin, env...)
	return lease.Err() != nil, err
}

// Explain assigns an exit code to an error from the Go client or a peer.
func Explain(err error) error {
	var away *net.OpError
	var rejected *handshake.TLSError
	var explained *exit.Failure
	switch {
	case err == nil, errors.As(err, &explained):
		return err
	case errors.Is(err, weensydb.ErrKey):
		return exit.Misused("%w", err)
	case errors.Is(err, weensydb.ErrUnknownOutcome), errors.As(err, &away), errors.As(err, &rejected):
		return exit.Unreachable("%w", err)
	case errors.Is(err, client.ErrDenied):
		return exit.Refused("%w: %s", err, remote.DeniedAdvice)
	case errors.Is(err, context.Canceled):
		return exit.Refused("interrupted: %w", err)
	case errors.Is(err, context.DeadlineExceeded):
		return exit.Refused("timed out: %w", err)
	}
	return exit.Refused("%w", err)
}
