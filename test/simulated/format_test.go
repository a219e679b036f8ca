//go:build integration

package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil/clustertest"
)

// startBeforeUpgrade starts shard 0 in the previous format.
func (s script) startBeforeUpgrade(voters int) { s.startInFormat(group.MaxVersion-1, voters) }

func (s script) startInFormat(version, voters int) {
	first := s.Add()
	options := first.StorageOptions()
	options.Version = version
	_, err := storage.Init(options, first.Peer)
	must(s.t, err)
	s.StartMembers(voters)
	s.EnableShards()
}

func (s script) upgradeAll() {
	s.t.Helper()
	_, _, err := admin.Client{Addr: s.Members[0].Peer, Key: s.Key}.Upgrade(s.t.Context())
	must(s.t, err)
}

// wantOutdated checks that no slot moves to the last shard until shard 1 is upgraded.
func (s script) wantOutdated(state string) {
	s.t.Helper()
	time.Sleep(3 * time.Second) // virtual; slots would move
	status := s.LeaderOf(0).Survey(s.t.Context())
	advice := fmt.Sprintf("shard 1 uses format version %d, but the cluster uses", group.MaxVersion-1)
	last := status.Shards[len(status.Shards)-1]
	if last.Slots > 0 || last.State != state || strings.Count(fmt.Sprint(status.Warnings), advice) != 1 {
		s.t.Fatalf("the shards are %+v, with the warnings %q", status.Shards, status.Warnings)
	}
}

// The cases with the program of an older release are in test/compat.
func TestShardMissesAnUpgrade(t *testing.T) {
	t.Parallel()
	runScript(t, "while it joins", func(s script) {
		s.startBeforeUpgrade(3)
		s.AddShard(1, 1)
		_, _, err := s.LeaderOf(0).Admin().Upgrade(s.t.Context()) // only shard 0
		must(s.t, err)
		s.AddShard(1, 2)
		s.AwaitVoters(6)
		s.isolateLeader(0)
		s.Net.Heal()
		s.wantOutdated("joining")
		s.upgradeAll()
		s.AwaitBalance()
	})
	runScript(t, "through a recovery", func(s script) {
		s.startBeforeUpgrade(1)
		m, survivor := s.AddShard(1, 1)[0], s.Add()
		s.AwaitBalance()
		m.Stop()
		survivor.CopyDisk(m)
		m.Start()
		s.AwaitBalance()
		s.upgradeAll()
		m.PowerOff()
		m.CopyDisk(survivor)
		_, err := storage.Recover(m.StorageOptions(), "")
		must(s.t, err)
		m.Start()
		s.AwaitBalance()
		s.AddShard(2, 1)
		s.wantOutdated("active")
		var backup admin.BackupSummary
		backup.AddMessage(nil)
		_, err = m.Admin().BeginRestore(s.t.Context(), backup)
		if !strings.Contains(fmt.Sprint(err), "shard 1 uses format version") {
			s.t.Errorf("a restore gets %v", err)
		}
		s.upgradeAll()
		s.AwaitBalance()
	})
}

func TestShardAddedDuringUpgrade(t *testing.T) {
	t.Parallel()
	runScript(t, "is reported", func(s script) {
		s.startBeforeUpgrade(1)
		first, slow, late := s.Members[0], s.AddShard(1, 1)[0], s.Add()
		s.AwaitBalance()
		slow.SetExactSyncTime(time.Second)
		result := make(chan error, 1)
		go func() {
			_, _, err := admin.Client{Addr: first.Peer, Key: s.Key}.Upgrade(s.t.Context())
			result <- err
		}()
		time.Sleep(20 * time.Millisecond) // virtual; the upgrade has read the catalog
		s.Net.Cut(slow.Host, first.Host)
		slow.SetSyncTime(clustertest.UsualSyncTime)
		late.Shard = 2
		late.Start()
		late.PowerOff() // so its format is unknown
		s.Net.Heal()
		if err := <-result; !strings.Contains(fmt.Sprint(err), "shard 2 was added during the upgrade") {
			s.t.Fatalf("the upgrade gets %v", err)
		}
		late.Start()
		s.AwaitBalance()
		s.upgradeAll()
	})
}

func TestFormatOfReplacement(t *testing.T) {
	t.Parallel()
	for upgraded, name := range []string{"before an upgrade", "one shard has switched"} {
		runScript(t, name, func(s script) {
			s.startBeforeUpgrade(1)
			first, old, other := s.Members[0], s.AddShard(1, 1)[0], s.AddShard(2, 1)[0]
			s.AwaitBalance()
			if upgraded == 1 {
				_, _, err := other.Admin().Upgrade(s.t.Context())
				must(s.t, err)
			}
			first.PowerOff()
			first.ReplaceDisk()
			status, options := old.Survey(s.t.Context()), first.StorageOptions()
			options.Version = status.NewestVersion()
			_, err := storage.Replace(options, first.Peer, old.Catalog())
			must(s.t, err)
			first.Start()
			if got, want := s.AwaitBalance().Shards[0].Version, group.MaxVersion-1+upgraded; got != want {
				s.t.Errorf("shard 0 has the format %d, want %d", got, want)
			}
		})
	}
}
