package child

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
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
	var report sync.Once
	retrier := remote.Retrier{Window: func(err error) time.Duration {
		if !remote.IsOutage(err) || lasting.Err() != nil {
			return 0
		}
		report.Do(func() { s.Report(fmt.Errorf("%w; trying again", err)) })
		return math.MaxInt64
	}}
	return retrier.Run(lasting, func() error { return try(lasting) })
}
