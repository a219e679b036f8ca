package cluster_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
)

// requireUsers gives users to the members that are added later.
func requireUsers(t *testing.T, c *clustertest.Cluster) {
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: authtest.File(t, "root secret read,write,admin")})
	check(t, err)
	c.Adjust = func(config *weensydb.Config) { config.Security = security }
}

func restartWith(m *clustertest.Member, security *weensydb.Security) {
	m.Stop()
	m.Config.Security = security
	m.Start()
}

// unprotect lets the members restart without users.
func unprotect(t *testing.T, c *clustertest.Cluster) {
	_, err := admin.Unprotect.Call(t.Context(), c.Leader().Admin(), admin.None{})
	check(t, err)
}

// wantStopWithoutUsers restarts a member without its users, and then with them.
func wantStopWithoutUsers(t *testing.T, c *clustertest.Cluster, m *clustertest.Member) {
	t.Helper()
	security := m.Config.Security
	m.Stop()
	m.Config.Security = nil
	if err := startAndFail(t, m, c.Key); !errors.Is(err, cluster.ErrUnprotected) {
		t.Fatalf("a node without users has stopped with %v", err)
	}
	m.Config.Security = security
	m.Start()
	awaitReady(t, m)
}

func TestNodeWithoutUsersStops(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		requireUsers(t, c)
		c.Start(3).EnableShards()
		alone := c.AddShard(1, 1)[0]
		c.AwaitVoters(4)
		time.Sleep(time.Second)
		wantStopWithoutUsers(t, c, c.Follower())
		wantStopWithoutUsers(t, c, alone) // it leads, and no peer tells it anything
	})
}

func TestRecoveredNodeWithoutUsersStops(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		requireUsers(t, c)
		c.Start(3)
		time.Sleep(time.Second)
		survivor := c.Leader()
		for _, m := range c.Members {
			m.Kill()
		}
		_, err := storage.Recover(survivor.StorageOptions(), "")
		check(t, err)
		survivor.Config.Security = nil
		if err := startAndFail(t, survivor, c.Key); !errors.Is(err, cluster.ErrUnprotected) {
			t.Fatalf("a node without users has stopped with %v", err)
		}
	})
}

func TestUsersComeAndGoInRollingRestarts(t *testing.T) {
	testutil.SoakOnly(t) // see TestNodeWithoutUsersStops
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: authtest.File(t, "root secret read")})
		check(t, err)
		c.Start(3)
		roll := func(security *weensydb.Security) {
			for _, m := range c.Members {
				restartWith(m, security)
				time.Sleep(20 * time.Second)
				for _, other := range c.Members {
					check(t, other.Err())
				}
			}
			c.AwaitVoters(3)
		}
		for range 2 {
			roll(security)
			wantStopWithoutUsers(t, c, c.Follower())
			unprotect(t, c)
			time.Sleep(time.Minute)
			roll(nil)
			set(t, dialMember(t, c.Leader()), "k", "v")
		}
	})
}

func TestMembershipMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{Name: "unprotected-leader", Test: "TestNodeWithoutUsersStops", File: "replica/table.go",
			Old: "!r.stopIfUnprotected()", New: "active || !r.stopIfUnprotected()"},
		{Name: "one-voter-left", Test: "TestRemove", File: "replica/requests.go",
			Old: "&& !q.Force", New: "&& !q.Force && !active"},
		{Name: "required-too-early", Test: "TestUsersComeAndGoInRollingRestarts", File: "replica/protection.go",
			Old: "case m.ID == r.config.ID:", New: "case m.ID == r.config.ID, active:"},
	})
}

func wantNoTransfer(t *testing.T, through *clustertest.Member, shard int, to uint64) {
	t.Helper()
	if err := through.TransferLeadership(t.Context(), shard, to); !errors.Is(err, admin.ErrUnprotected) {
		t.Fatalf("transfer in shard %d: %v", shard, err)
	}
}

// wantExposure checks that every node reports the open one, and nothing else.
func wantExposure(t *testing.T, c *clustertest.Cluster, open *clustertest.Member, where string) {
	t.Helper()
	time.Sleep(healthDelay)
	for _, m := range c.Members {
		wantCauses(t, m, "critical node_unprotected "+where)
	}
	status := open.Survey(t.Context())
	if warnings := strings.Join(status.Warnings, "\n"); !strings.Contains(warnings, open.Peer+" runs without --auth-file") || len(status.Notes) > 0 {
		t.Errorf("warnings %q and notes %q", status.Warnings, status.Notes)
	}
}

func TestShardWithoutUsers(t *testing.T) {
	testutil.SoakOnly(t) // see TestMemberWithoutUsers
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		requireUsers(t, c)
		c.Start(3).EnableShards()
		open := c.AddShard(1, 1)[0]
		c.AwaitVoters(4)
		security := open.Config.Security
		unprotect(t, c)
		restartWith(open, nil)
		wantNoTransfer(t, open, 0, c.Follower().Status().ID) // before it has heard of the users
		wantExposure(t, c, open, "shard 1, node 1")

		restartWith(open, security)
		c.AwaitVoters(4)
		check(t, open.TransferLeadership(t.Context(), 0, c.Follower().Status().ID))
		time.Sleep(healthDelay)
		wantCauses(t, c.Leader(), "")
	})
}

func TestMemberWithoutUsers(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		requireUsers(t, c)
		open := c.Start(3).Follower()
		unprotect(t, c)
		restartWith(open, nil)
		id := open.Status().ID
		wantExposure(t, c, open, fmt.Sprint("node ", id))
		_, err := c.Leader().Admin().Transfer(t.Context(), id)
		check(t, err)
		awaitReady(t, open)
		wantNoTransfer(t, open, 0, id%3+1)
		wantExposure(t, c, open, fmt.Sprint("node ", id))
	})
}

func TestCallsWithTheClusterKeyAreLogged(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		check(t, err)
		defer log.Close()
		c.Adjust = func(config *weensydb.Config) { config.Logger = slog.New(slog.NewTextHandler(log, nil)) }
		c.Start(3).EnableShards()
		c.AddShard(1, 1)
		entry := c.Follower()
		operator := entry.Admin()
		operator.Shard = new(0)
		wantError(t, operator.Remove(t.Context(), 9), "9")
		wantError(t, operator.RemoveShard(t.Context(), 7), "no shard 7")
		_, _, err = operator.Upgrade(t.Context())
		check(t, err)
		for _, m := range c.Members {
			m.Kill()
		}

		logged, err := os.ReadFile(log.Name())
		check(t, err)
		var got string
		for _, match := range regexp.MustCompile(`admin action (\w+)" action=(.*) remote=tcp:\S+ user="cluster key"`).FindAllSubmatch(logged, -1) {
			got += string(match[1]) + " " + string(match[2]) + "\n"
		}
		const want = `requested shard-enable of_shard=0
completed shard-enable of_shard=0
requested cluster-remove target=9 of_shard=0
failed cluster-remove target=9 of_shard=0
requested shard-remove of_shard=7
failed shard-remove of_shard=7
requested cluster-upgrade of_shard=0
completed cluster-upgrade of_shard=0
`
		if got != want {
			t.Errorf("logged:\n%swant:\n%s", got, want)
		}
	})
}
