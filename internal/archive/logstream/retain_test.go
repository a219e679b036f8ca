package logstream_test

import (
	"testing"

	"weensydb"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func TestRetainLog(t *testing.T) {
	t.Parallel()
	config := weensydb.Config{Dir: t.TempDir(), Memory: 16 << 20, MaxItemSize: 256 << 10, SegmentSize: 1 << 20, RetainLog: 1 << 30}
	db, addr := open(t, config)
	r, w := follow(t, addr), newWriter(t, addr)
	r.socket.Close()
	w.setMany("k", 60, 100<<10) // three times the default
	w.ask("snapshot", 1, "SNAPSHOT")
	testutil.Must(t, db.Close())
	_, addr = open(t, config)
	testutil.Must(t, r.resume(addr))
	r.catchUp(addr)
	r.wantOnce(w.keys)
	if got := statusOf(t, addr).RetainedLog; got != config.RetainLog {
		t.Errorf("the server retains %d bytes", got)
	}
}

func TestRetainLogOfShards(t *testing.T) {
	for name, retain := range map[string]int64{"default": 0, "large": 1 << 30} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				c.LogLimit = 64 << 10
				c.Adjust = func(config *weensydb.Config) { config.RetainLog = retain }
				addr := addrOf(c.StartSharded(2, 1).Leader())
				r, w := follow(t, addr), newWriter(t, addr)
				r.socket.Close()
				w.setMany("k", 300, 10<<10)
				w.ask("snapshot", 1, "SNAPSHOT")
				c.Members[1].Kill()
				c.Members[1].Start()
				c.AwaitBalance()
				if retain == 0 {
					wantError(t, r.resume(addr), logstream.ErrGap, "a snapshot has removed")
					return
				}
				testutil.Must(t, r.resume(addr))
				r.catchUp(addr)
				r.wantOnce(w.keys)
			})
		})
	}
}
