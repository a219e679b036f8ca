package simulated

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"weensydb/internal/base/sys/network"
	"weensydb/internal/clients/backupreply"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// delaySnapshots calls wait before each write to a snapshot or to a part of a backup.
func delaySnapshots(m *clustertest.Member, wait func()) {
	m.SetDiskFault(func(op, name string) error {
		if op == "write" && (name == "snapshot.tmp" || strings.Contains(name, "backup-")) {
			wait()
		}
		return nil
	})
}

// askPatiently returns the first line of a reply, and gives up after a silence, as the commands do.
func (s script) askPatiently(m *clustertest.Member, request string, timeout time.Duration) (string, error) {
	conn, err := network.Default.Dial(s.t.Context(), m.Config.Weensy[0])
	must(s.t, err)
	defer conn.Close()
	fmt.Fprint(conn, backupreply.WithProgress(request, timeout), "\r\n")
	for in := bufio.NewReader(conn); ; {
		conn.SetReadDeadline(time.Now().Add(timeout))
		if line, err := in.ReadString('\n'); line != backupreply.Progress+"\r\n" {
			return line, err
		}
	}
}

// wantSlowSuccess returns how long a request has taken, which must exceed its timeout.
func (s script) wantSlowSuccess(m *clustertest.Member, request string, timeout time.Duration) time.Duration {
	s.t.Helper()
	began := time.Now()
	line, err := s.askPatiently(m, request, timeout)
	word := strings.ToUpper(strings.Fields(request)[0])
	took := time.Since(began)
	if !strings.HasPrefix(line, word) || took < 3*timeout/2 {
		s.t.Fatalf("%s: got %q and %v after %v", request, line, err, took)
	}
	return took
}

func TestSnapshotTimesOutOnlyWithoutProgress(t *testing.T) {
	const timeout = 2 * time.Second
	check := func(s script, request string, asked, slow *clustertest.Member) {
		s.fillRandom(asked, "k", 60)
		delaySnapshots(slow, func() { time.Sleep(timeout / 4) })
		s.wantSlowSuccess(asked, request, timeout)

		s.fill(asked, "changed", 10, 1)
		hangsUntil, writes := time.Now().Add(4*timeout), 0
		delaySnapshots(slow, func() {
			if writes++; writes > 3 {
				time.Sleep(time.Until(hangsUntil))
			}
		})
		if line, err := s.askPatiently(asked, request, timeout); !errors.Is(err, os.ErrDeadlineExceeded) {
			s.t.Errorf("the disk hangs, but got %q and %v", line, err)
		}
		time.Sleep(time.Until(hangsUntil) + time.Second)
	}
	for _, request := range []string{"backup stream", "snapshot"} {
		runSlowScript(t, "single server, "+request, request == "snapshot", func(s script) {
			m := s.Add()
			m.StartSingle()
			check(s, request, m, m)
		})
		runSlowScript(t, "through a follower, "+request, request == "snapshot", func(s script) {
			check(s, request, s.Start(3).Follower(), s.Leader())
		})
		runSlowScript(t, "another shard, "+request, request == "backup stream", func(s script) {
			check(s, request, s.StartSharded(2, 1).LeaderOf(0), s.LeaderOf(1))
		})
	}
	runSlowScript(t, "a slow follower", false, func(s script) { check(s, "snapshot", s.Start(3).Leader(), s.Follower()) })
}

func TestBackupWaitsForLongMove(t *testing.T) {
	testutil.SoakOnly(t)
	runScript(t, "one large slot", func(s script) {
		s.Net.SetWindow(32 << 10)           // as the limit on unsent bytes of a real channel
		s.ElectionTimeout = 6 * time.Second // heartbeats wait behind the items
		first := s.StartSharded(2, 1).LeaderOf(0)
		s.fill(first, "{"+s.KeyOn(1, "tag")+"}", 1500, 10_000)
		s.AwaitBalance()
		s.LeaderOf(1).Host.SetBandwidth(70_000)
		must(s.t, first.Admin().RemoveShard(s.t.Context(), 1))
		testutil.Eventually(s.t, "the slot moves", func() bool {
			_, balance := first.Shards()
			return balance.Move != nil && balance.Move.Total > 10<<20
		})
		if took := s.wantSlowSuccess(first, "backup stream", 20*time.Second); took < 200*time.Second { // three attempts
			s.t.Errorf("the move has taken only %v", took)
		}
	})
}
