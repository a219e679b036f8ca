package backend_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"weensydb/internal/backend"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A blocking backend executes a request when it receives from proceed.
type blocking struct {
	backend.Backend
	proceed chan struct{}
}

func (b blocking) Execute(*store.Request, *store.Result, *backend.Ticket) bool {
	<-b.proceed
	return true
}

func (blocking) Stable() uint64 { return 0 }

// TestStopWaitsForEveryCall has more calls than there are counts.
func TestStopWaitsForEveryCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const calls = 150
		b := blocking{proceed: make(chan struct{})}
		defer close(b.proceed)
		host, left := backend.Host{Backend: b, Callers: backend.NewCallers(nil)}, make(chan bool, 1)
		for range calls {
			go host.Do(t.Context(), t.Context(), new(backend.Call))
			synctest.Wait()
		}
		host.Stop()
		go func() {
			host.Wait()
			left <- true
		}()
		for running := calls; running > 0; running-- {
			if err := host.Do(t.Context(), t.Context(), new(backend.Call)); !errors.Is(err, errs.ErrClosed) {
				t.Fatalf("a call after Stop: %v", err)
			}
			if synctest.Wait(); len(left) > 0 {
				t.Fatalf("Wait has returned beside %d calls", running)
			}
			b.proceed <- struct{}{}
		}
		<-left
	})
}

// TestReusedCallWaitsForItsOwnBarrier: a barrier that the call has given up becomes stable during a later request,
// or just before it.
func TestReusedCallWaitsForItsOwnBarrier(t *testing.T) {
	for _, before := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m, call, result := new(manual), new(backend.Call), make(chan error, 1)
			host := backend.Host{Backend: m, Callers: backend.NewCallers(nil)}
			start := func(barrier uint64) (cancel, stabilize func()) {
				ctx, cancel := context.WithCancel(t.Context())
				go func() { result <- host.Do(ctx, ctx, call) }()
				synctest.Wait()
				m.answer(store.OK, barrier)
				synctest.Wait()
				return cancel, m.stabilize
			}
			cancel, abandoned := start(8)
			cancel()
			if err := <-result; !errors.Is(err, errs.ErrUnknownOutcome) || !call.Recycle() {
				t.Fatalf("the abandoned call: %v", err)
			}
			if before {
				abandoned()
			}
			for barrier := uint64(9); barrier <= 10; barrier++ {
				_, stabilize := start(barrier)
				if !before && barrier == 9 {
					abandoned()
				}
				if synctest.Wait(); len(result) > 0 {
					t.Fatalf("the call has returned %v before barrier %d was stable", <-result, barrier)
				}
				stabilize()
				testutil.Must(t, <-result)
				call.Recycle()
			}
		})
	}
}

func TestCallMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "Stop sees only one count", Test: "TestStopWaitsForEveryCall", File: "callers.go",
			Old: "if c.counts[i].n.Load() != 0 {", New: "if c.counts[i].n.Load() != 0 && (i == 0 || !active) {",
		},
		{
			Name: "an abandoned wait is reused", Test: "TestReusedCallWaitsForItsOwnBarrier", File: "call.go",
			Old: "c.stable = nil", New: "if !active { c.stable = nil }",
		},
	})
}
