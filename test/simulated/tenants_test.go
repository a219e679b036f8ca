//go:build integration

package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend/health"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

// startTenants starts two shards, on which each user has the prefix of its name. All but "other" have a quota.
func (s script) startTenants() {
	users := []string{"root secret read,write,admin"}
	for _, name := range []string{"full", "idle", "mail", "stuck", "other"} {
		users = append(users, fmt.Sprintf("%s secret read,write %[1]s:", name))
	}
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: authtest.File(s.t, users...)})
	must(s.t, err)
	quotas, err := weensydb.LoadQuotas(testutil.TempFile(s.t, "full: 1B\nidle: 1M\nmail: 1G\nstuck: 1M\n* 1B\n"))
	must(s.t, err)
	s.Adjust = func(c *weensydb.Config) { c.Security, c.Quotas = security, quotas }
	s.StartSharded(2, 3)
}

func (s script) askAs(user string, m *clustertest.Member, requests, want string, times int) {
	s.t.Helper()
	s.ask(m, "auth "+user+" secret\n"+requests, want, times)
}

// wantAlarms waits, and then checks on every node that each user sees just these conditions.
func (s script) wantAlarms(want map[string][]string) {
	s.t.Helper()
	time.Sleep(healthDelay)
	for _, m := range s.Members {
		for user, names := range want {
			s.askAs(user, m, "stats health\n", fmt.Sprintf("STAT conditions %d\r", len(names)), 1)
			for i, name := range names {
				s.askAs(user, m, "stats health\n", fmt.Sprintf("STAT %d:name %s\r", i+1, name), 1)
			}
		}
	}
}

func TestTenantsGetOnlyTheirAlarms(t *testing.T) {
	t.Parallel()
	runScript(t, "on every node", func(s script) {
		s.startTenants()
		m := s.FollowerOf(1)
		s.askAs("stuck", m, "begin\n"+setLine(s.KeyOn(1, "stuck:"))+"prepare name\n", "PREPARED", 1)
		time.Sleep(time.Minute)
		s.askAs("full", m, setLine(s.KeyOn(1, "full:")), wire.ErrNoMemory, 1)
		large := "send mail:jobs 1000000\n" + strings.Repeat("x", 1_000_000) + "\n"
		for s.LeaderOf(0).Counters().Table.FullMailboxes == 0 {
			s.askAs("mail", m, large, wire.ErrNoMemory, 0)
		}
		want := map[string][]string{
			"full": {health.QuotaFull}, "mail": {health.MailboxFull}, "idle": nil, "other": nil,
			"stuck": {health.TransactionStuck, health.TransactionStuck}, // on both shards
		}
		s.wantAlarms(want)
		s.askAs("root", m, "stats health\n", "STAT conditions 4\r", 1)

		s.askAs("other", m, setLine(s.KeyOn(0, "other:")), wire.ErrNoMemory, 1)
		want["other"] = []string{health.QuotaFull}
		s.wantAlarms(want)
	})
}

func setLine(key string) string { return "set " + key + " 0 0 1\nx\n" }
