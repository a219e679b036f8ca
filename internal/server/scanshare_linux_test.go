package server

import (
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend"
)

// A timedScan is a scannedLog whose queries take time.
type timedScan struct{ scannedLog }

func (l *timedScan) Query(q *backend.Query, t *backend.Ticket) bool {
	time.Sleep(10 * time.Microsecond)
	return l.scannedLog.Query(q, t)
}

func TestScansGetAShareOfABusyLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRoundRig(t, 4)
		r.loop.began = time.Now()
		r.loop.server.env.Backend = &timedScan{scannedLog{Backend: r.log}}
		for client := range r.clients {
			r.send(client, "keys prefix none\r\n")
		}
		r.round()
		const turn = 50 * time.Microsecond // at most
		for _, c := range []struct{ otherWork, share time.Duration }{
			{4 * time.Millisecond, time.Millisecond}, {0, 0}, {time.Second, 2 * time.Millisecond},
		} {
			time.Sleep(c.otherWork)
			start := time.Now()
			r.round()
			if took := time.Since(start); took < c.share || took > c.share+turn {
				t.Errorf("after %v of other work, the scans have run for %v", c.otherWork, took)
			}
		}
	})
}
