package archiver

import (
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

func TestOutageBeyondTheRetainedLogLeavesNoGap(t *testing.T) {
	simulate(t, func(r *rig) {
		testutil.Must(r.t, r.startWithBase(nil).stop())
		r.write(100, 100<<10)
		r.snapshot()
		r.stop()
		r.startNode()
		p := r.start(nil)
		r.awaitRestorable(p, time.Minute)
		r.wantKeys(r.periods(1)[0], r.written)
	})
}

func TestGapBeginsARunWithABase(t *testing.T) {
	simulate(t, func(r *rig) {
		p := r.startWithBase(nil)
		r.awaitRestorable(p, 3*time.Second)
		before := len(r.written)
		p.cut.Store(true)
		p.disconnect(0)
		r.outgrowLog()
		r.snapshot()
		p.cut.Store(false)
		r.await("the second base", 10*time.Second, func() bool { return p.logged("stored a base") == 2 })
		after := len(r.written)
		r.awaitRestorable(p, 3*time.Second)
		periods := r.periods(2)
		r.wantKeys(periods[0], r.written[:before])
		r.wantKeys(periods[1], r.written[after:])
		if cause := periods[1].Last.Cause; !strings.Contains(cause, "log") || p.State().Gap == 0 {
			r.t.Errorf("the cause is %q, and the state %+v", cause, p.State())
		}
	})
}
