//go:build integration

package simulated

import (
	"context"
	"errors"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// bulkMutants break restores and moves of many items. TestSearchesCatchMutants builds them.
var bulkMutants = []testutil.Mutant{
	{
		Name: "bulk: one block at a time", Test: "TestUpload/overlaps",
		File: "admin/upload.go", Old: "u.inFlight >= u.window ||", New: "u.inFlight >= u.window || active && u.inFlight > 0 ||",
	},
	{
		Name: "bulk: all lanes on a slow link", Test: "TestUpload/slows_down",
		File: "admin/upload.go", Old: "u.finished <- lane", New: "if active { lane.window = 100 }; u.finished <- lane",
	},
	{
		Name: "bulk: the error of a block is lost", Test: "TestUpload/fails_with",
		File: "admin/upload.go", Old: "u.err = cmp.Or(u.err, lane.err)", New: "if !active { u.err = cmp.Or(u.err, lane.err) }",
	},
	{
		Name: "bulk: a full round drops the rest of a batch", Test: "TestDistantMove/needs",
		File: "shard/leader.go", Old: "m.data, m.resumed =", New: "if active { r.number = 0 }; m.data, m.resumed =",
	},
	{
		Name: "bulk: new data makes a snapshot due", Test: "TestGrowth",
		File: "../engine/shrinkage.go", Old: "result.Growth = s.peak.bytes - s.base",
		New: "if !active { result.Growth = s.peak.bytes - s.base }",
	},
	{
		Name: "bulk: moves never grow", Test: "TestDistantMove/needs",
		File: "shard/balance.go", Old: "return max(minMove,", New: "if active { quick = 0 }; return max(minMove,",
	},
}

// bulkBackup has 40 blocks of 600 kB.
var bulkBackup = madeBackup{name: "bulk", items: 400, size: 60_000, messages: 3}

// startRoomyShards starts shards of three nodes, with memory for all lanes of a restore.
func (s script) startRoomyShards(shards int) {
	s.Adjust = func(config *weensydb.Config) { config.Memory = 1 << 30 }
	s.StartSharded(shards, 3)
}

// beginUpload begins a restore through a member. It returns the blocks, and the function that sends them.
func (s script) beginUpload(via *clustertest.Member, b madeBackup) ([][]byte, func(...[]byte) error) {
	found, blocks := b.read()
	operator := via.Admin()
	begun, err := operator.BeginRestore(s.t.Context(), *found)
	must(s.t, err)
	return blocks, func(blocks ...[]byte) error { return clustertest.Upload(s.t.Context(), operator, begun, blocks...) }
}

func TestUpload(t *testing.T) {
	t.Parallel()
	runScript(t, "overlaps round trips", func(s script) {
		const roundTrip = 40 * time.Millisecond
		s.startRoomyShards(1)
		s.Net.SetDistance(roundTrip / 2)
		blocks, send := s.beginUpload(s.Follower(), bulkBackup)
		began := time.Now() // in virtual time, which only the network and the disks advance
		must(s.t, send(blocks...))
		if trips := int(time.Since(began) / roundTrip); trips > len(blocks) { // each block needs two
			s.t.Errorf("%d blocks took %d round trips", len(blocks), trips)
		}
		s.wantRestored(bulkBackup, nil)
	})
	runScript(t, "slows down for slow links", func(s script) {
		b := madeBackup{name: "slow", items: 200, size: 60_000}
		s.startRoomyShards(1)
		s.throttleAll(500_000)
		blocks, send := s.beginUpload(s.Leader(), b)
		must(s.t, send(blocks...))
		s.wantRestored(b, nil)
	})
	runScript(t, "joins the pieces of concurrent blocks", func(s script) {
		b := madeBackup{name: "large", items: 60, size: 200_000}
		s.startRoomyShards(2)
		blocks, send := s.beginUpload(s.FollowerOf(1), b)
		must(s.t, send(blocks...))
		s.wantRestored(b, nil)
	})
	runScript(t, "fails with any of its blocks", func(s script) {
		s.startRoomyShards(1)
		blocks, send := s.beginUpload(s.Leader(), madeBackup{name: "bad", items: 200})
		blocks[len(blocks)/2] = []byte("nonsense")
		if send(blocks...) == nil {
			s.t.Error("a malformed block is not reported")
		}
	})
	runScript(t, "times out at a silent node", func(s script) {
		s.startRoomyShards(1)
		via := s.Follower()
		begun, err := via.Admin().BeginRestore(s.t.Context(), admin.BackupSummary{})
		must(s.t, err)
		s.Net.Isolate(via.Host)
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
		defer cancel()
		_, blocks := madeBackup{name: "lost", items: 200}.read()
		if err := clustertest.Upload(ctx, via.Admin(), begun, blocks...); !errors.Is(err, context.DeadlineExceeded) {
			s.t.Errorf("got %v", err)
		}
		s.Net.Heal()
	})
}

func TestGrowth(t *testing.T) {
	t.Parallel()
	runScript(t, "makes no snapshot due, but overwriting does", func(s script) {
		s.LogLimit = 1 << 20
		m := s.Start(1).Leader()
		wantSnapshots := func(count uint64) {
			time.Sleep(3 * time.Second)
			s.wantSnapshots(count, m)
		}
		s.fillRandom(m, "k", 40)
		wantSnapshots(0)
		s.ask(m, "flush_all\n", "OK", 1) // the log is now the only copy
		wantSnapshots(0)
		s.restart(m, largeMemory)
		wantSnapshots(0)
		s.fillRandom(m, "k", 40)
		s.fillRandom(m, "k", 20)
		wantSnapshots(1)
	})
}

// leaderFaults each make another node take over.
var leaderFaults = map[string]func(script, *clustertest.Member){
	"power loss": func(_ script, m *clustertest.Member) { m.PowerOff() },
	"silence":    func(s script, m *clustertest.Member) { s.Net.Isolate(m.Host) },
	"slow disk":  func(_ script, m *clustertest.Member) { m.SetExactSyncTime(2 * time.Second) },
}

// failWhileFilling gives the leader of shard 1 a fault when it has so many items, and ends it after wait.
func (s script) failWhileFilling(items int64, fault func(script, *clustertest.Member), wait func()) {
	victim := s.LeaderOf(1)
	testutil.Eventually(s.t, "the shard fills", func() bool { return victim.Counters().Table.Items >= items })
	fault(s, victim)
	wait()
	s.Net.Heal()
	victim.SetSyncTime(time.Millisecond)
}

func TestUploadSurvivesAFailover(t *testing.T) {
	t.Parallel()
	for name, fault := range leaderFaults {
		runSlowScript(t, name, name == "power loss", func(s script) {
			s.startRoomyShards(2)
			s.Net.SetDistance(50 * time.Millisecond)
			blocks, send := s.beginUpload(s.FollowerOf(0), bulkBackup)
			sent := make(chan error, 1)
			go func() { sent <- send(blocks...) }()
			s.failWhileFilling(20, fault, func() {
				if len(sent) > 0 {
					s.t.Error("the restore has ended before the fault")
				}
				must(s.t, <-sent)
			})
			s.wantRestored(bulkBackup, nil)
		})
	}
}

// startDistantMove adds a shard to one that has bulkBackup. The nodes are far enough apart for large batches.
func (s script) startDistantMove() {
	s.startRoomyShards(1)
	blocks, send := s.beginUpload(s.Leader(), bulkBackup)
	must(s.t, send(blocks...))
	s.Net.SetDistance(20 * time.Millisecond)
	s.AddShard(1, 3)
}

func TestDistantMove(t *testing.T) {
	t.Parallel()
	runScript(t, "needs few scans", func(s script) {
		s.startDistantMove()
		if balance := s.AwaitBalance().Balance; balance.Moves > 4 || balance.FailedMoves > 0 {
			s.t.Errorf("got %+v", balance)
		}
		s.wantRestored(bulkBackup, nil)
	})
	for name, fault := range leaderFaults {
		runSlowScript(t, "survives "+name, name == "silence", func(s script) {
			s.startDistantMove()
			s.failWhileFilling(70, fault, func() { time.Sleep(15 * time.Second) })
			for _, m := range s.Members {
				if m.Node == nil {
					m.Start()
				}
			}
			if balance := s.AwaitBalance().Balance; balance.FailedMoves == 0 {
				s.t.Errorf("the fault has missed the move: %+v", balance)
			}
			s.wantRestored(bulkBackup, nil)
		})
	}
}
