package remote

import (
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/wire"
)

func TestRetrierGivesUpOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, tries := Retrier{Window: Transient(time.Minute)}, 0
		full := func() error { tries++; return ReplyError(wire.ErrNoMemory) }
		began := time.Now()
		if err := r.Run(t.Context(), full); err == nil || time.Since(began).Truncate(time.Second) != ShortRetry {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		began, tries = time.Now(), 0
		if err := r.Run(t.Context(), full); err == nil || tries != 2 || time.Since(began) != 0 {
			t.Errorf("then %v after %d tries and %v", err, tries, time.Since(began))
		}
	})
}
