//go:build integration

package simulated

import (
	"io"
	"strings"
	"testing"
	"time"

	"weensydb/internal/base/sys/network"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// fillDisk fills the disk of a shard's only node.
func (s script) fillDisk(m *clustertest.Member) {
	s.t.Helper()
	write := setKeys(strings.Repeat("v", 100_000), s.KeyOn(m.Shard, "filler"))
	testutil.Eventually(s.t, "the disk is full", func() bool {
		m.Disk.SetCapacity(m.Disk.Used())
		s.ask(m, write+"mn\n", "MN", 1)
		return m.Status().DiskFull
	})
	time.Sleep(time.Second) // virtual; the refusals begin after the status has changed
	s.ask(m, write, "out of disk space", 1)
}

func (l *loss) wantLog(text string, times int) {
	l.t.Helper()
	if log := l.log.String(); strings.Count(log, text) != times {
		l.t.Errorf("want %q %d times in:\n%s", text, times, log)
	}
}

func TestParticipantWithFullDisk(t *testing.T) {
	t.Parallel()
	runLoss(t, "logs the outcome", 1, func(l *loss) {
		full := l.LeaderOf(1)
		l.prepare(setKeys("new", l.a, l.b))
		l.fillDisk(full)
		l.second.PowerOff()
		l.ask(l.first, "commit x\n", "COMMITTED", 1)
		l.ask(l.first, "get "+l.a+"\n", "new", 1)
		l.loseFirst()
		l.second.Start()
		l.wantDoubts(l.second, nil)
		full.PowerOff()
		full.Disk.SetCapacity(1 << 40)
		full.Start()
		l.replaceFirst()
		l.wantEnd("new")
	})
}

func TestSurvivorOfFirstShard(t *testing.T) {
	t.Parallel()
	const reopened = "has already ended on another shard"
	runLoss(t, "has missed an abort and a restart", 1, func(l *loss) {
		l.prepare(setKeys("new", l.a, l.b))
		survivor := l.copyFirst()
		l.second.PowerOff()
		l.ask(l.first, "abort x\n", "OK", 1)
		l.restart(l.first, largeMemory)
		l.loseFirst()
		l.first.CopyDisk(survivor)
		l.second.Start()
		l.wantDoubts(l.second, nil)
		l.recoverFirst()
		l.ask(l.first, "commit x\n", "COMMITTED", 0)
		l.wantEnd("old")
	})
	runLoss(t, "has missed a finished commit", 1, func(l *loss) {
		own := l.KeyOn(0, "c")
		l.prepare(setKeys("new", l.a, l.b, own))
		l.ask(l.first, "begin\n"+setKeys("v", l.KeyOn(1, "d"))+"prepare open\n", "PREPARED", 1)
		survivor := l.copyFirst()
		l.ask(l.first, "commit x\n", "COMMITTED", 1)
		l.loseFirst()
		l.first.CopyDisk(survivor)
		l.recoverFirst()
		l.wantLog(reopened, 1)
		l.wantLog(`name=x keys="`+l.a+" "+l.b+" "+own, 1)
		l.ask(l.first, "commit x\ncommit open\n", "COMMITTED", 2)
		l.ask(l.first, "get "+own+"\n", "new", 1)
		l.wantEnd("new")
	})
	runLoss(t, "has missed a commit on a removed shard", 1, func(l *loss) {
		l.prepare(setKeys("new", l.b, l.KeyOn(0, "c")))
		survivor := l.copyFirst()
		l.ask(l.first, "commit x\n", "COMMITTED", 1)
		l.RemoveShard(2)
		l.AwaitBalance()
		l.loseFirst()
		l.first.CopyDisk(survivor)
		l.recoverFirst()
		l.wantLog(reopened, 1)
		l.ask(l.first, "commit x\n", "COMMITTED", 1)
	})
	// Without an open promise, the abort could be that of a repeated prepare, after a commit.
	runLoss(t, "cannot confirm an abort", 1, func(l *loss) {
		l.prepare(setKeys("new", l.a, l.b))
		survivor := l.copyFirst()
		l.second.PowerOff()
		l.ask(l.first, "abort x\n", "OK", 1)
		l.loseFirst()
		l.first.CopyDisk(survivor)
		_, err := storage.Recover(l.first.StorageOptions(), "")
		must(l.t, err)
		l.startFirst()
		time.Sleep(8 * time.Second) // virtual; shard 2 then counts as silent
		must(l.t, l.first.Admin().AbandonShard(l.t.Context(), 2))
		l.wantLog(reopened, 1)
	})
	runScript(t, "has an unreplicated commit", func(s script) {
		s.StartSharded(3, 3)
		l := &loss{script: s, first: s.LeaderOf(0), a: s.KeyOn(1, "a"), b: s.KeyOn(2, "b")}
		s.ask(l.first, setKeys("old", l.a, l.b), "STORED", 2)
		conn, err := network.Default.Dial(s.t.Context(), l.first.Config.Memcache[0])
		must(s.t, err)
		defer conn.Close()
		_, err = io.WriteString(conn, strings.ReplaceAll("begin\n"+setKeys("new", l.a, l.b), "\n", "\r\n"))
		must(s.t, err)
		time.Sleep(50 * time.Millisecond) // virtual; the steps are queued
		for _, m := range s.Members[:3] {
			if m != l.first {
				s.Net.Cut(l.first.Host, m.Host)
			}
		}
		_, err = io.WriteString(conn, "commit\r\n")
		must(s.t, err)
		time.Sleep(400 * time.Millisecond) // virtual; only the leader logs the decision
		l.first.PowerOff()
		for _, m := range s.Members[6:] {
			m.PowerOff()
		}
		time.Sleep(10 * time.Second) // virtual; the next coordinator aborts on shard 1
		s.ask(s.LeaderOf(1), "get "+l.a+"\n", "old", 1)
		for _, m := range s.Members[:3] {
			if m != l.first {
				m.PowerOff()
			}
		}
		s.Net.Heal()
		for _, m := range s.Members[6:] {
			m.Start()
		}
		l.first.Join = []string{s.Members[3].Peer}
		l.recoverFirst()
		l.wantEnd("old")
		l.wantLog("aborted_keys="+l.b+"\n", 1)
	})
}
