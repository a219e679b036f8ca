package child

import (
	"context"
	"fmt"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/handshake"
)

// Persist repeats try while it fails because of an outage. It has no time limit of its own, because a restart or a
// failover renews every lease. Once ctx is done, it continues for the timeout of t.
func Persist(ctx context.Context, s *session.Session, t session.Target, try func(context.Context) error) error {
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		chans.Sleep(lasting, t.Timeout)
		cancel()
	})()
	backoff := handshake.NewBackoff(20*time.Millisecond, 500*time.Millisecond)
	for first := true; ; first = false {
		err := try(lasting)
		if !remote.IsOutage(err) || !backoff.Pause(lasting) {
			return err
		}
		if first {
			s.Report(fmt.Errorf("%w; trying again", err))
		}
	}
}
