package client

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// TestOrder: callers leave at random while their replies are on the way, and nobody
// ever gets the reply of another.
func TestOrder(t *testing.T) {
	if late, wrong := leaveAtRandom(t, false); late < enoughLate || wrong > 0 {
		t.Errorf("of %d late replies %d were given to the wrong caller", late, wrong)
	}
}

// TestOrderCatches: a client that forgets the place of those who have left is caught.
// Now and then its connection breaks first.
func TestOrderCatches(t *testing.T) {
	for deadline := time.Now().Add(longWait); time.Now().Before(deadline); {
		if _, wrong := leaveAtRandom(t, true); wrong > 0 {
			return
		}
	}
	t.Error("the check finds nothing wrong with a client that loses the order")
}

// enoughLate replies have come after their callers had left.
const enoughLate = 200

// leaveAtRandom lets goroutines share one connection, on which each asks for keys of
// its own, until enough replies were late. With forget, a place in the order is lost
// whenever somebody leaves; it ends when that has shown.
func leaveAtRandom(t *testing.T, forget bool) (late, wrong int64) {
	var answered, got, confused atomic.Int64
	count := func() { answered.Add(1) }
	config := Config{Addr: serveTalk(t, greeted(echo(count))), Timeout: longWait}.withDefaults()
	cl := newClient(config)
	n, err := cl.connect(t.Context(), inputRoom)
	must(t, err)
	p := newPipeline(n)
	served := make(chan struct{})
	go func() {
		defer close(served)
		p.serve(cl.calls, cl.life)
		cl.end()
	}()

	goOn := func() bool {
		return cl.life.Err() == nil && answered.Load()-got.Load() < 2*enoughLate && (!forget || confused.Load() == 0)
	}
	var callers sync.WaitGroup
	for id := range 20 {
		callers.Go(func() {
			for i := 0; goOn(); i++ {
				key := fmt.Sprintf("%d/%d", id, i)
				ctx, cancel := context.WithTimeout(t.Context(), testutil.N(200*time.Microsecond))
				item, err := cl.Get(ctx, key)
				cancel()
				switch {
				case err == nil && string(item.Value) != key:
					confused.Add(1)
				case err == nil:
					got.Add(1)
				case forget:
					select {
					case <-p.sent:
					default:
					}
				}
			}
		})
	}
	callers.Wait()
	must(t, cl.Close())
	<-served
	return answered.Load() - got.Load(), confused.Load()
}
