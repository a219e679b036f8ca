//go:build integration

package simulated

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend/health"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
)

// healthDelay is enough for every node to hear of a condition, and for earlier ones to end.
const healthDelay = 10 * time.Second

// wantDifferences waits, and then compares the differences that the nodes report, such as "users_differ shard 1".
func (s script) wantDifferences(wait time.Duration, want string, members ...*clustertest.Member) {
	s.t.Helper()
	time.Sleep(wait)
	for _, m := range members {
		var got []string
		for _, c := range conditions(m.Node) {
			if health.IsDifference(c) {
				got = append(got, strings.TrimSpace(c.Name+" "+c.Where))
			}
		}
		if strings.Join(got, "; ") != want {
			s.t.Fatalf("%s reports %+v, want %q", m.Peer, conditions(m.Node), want)
		}
	}
}

// settingFiles are the auth file and the quota file of one node.
type settingFiles struct{ users, quotas string }

// addSettingFiles gives each later member files of its own, with the same contents.
func (s script) addSettingFiles() (change func(members ...*clustertest.Member)) {
	read := func(users ...string) string { return testutil.ReadSource(s.t, authtest.File(s.t, users...)) }
	before, after := read("root secret read,write,admin", "former secret read"), read("root secret read,write,admin")
	files := map[*weensydb.Quotas]settingFiles{}
	s.Adjust = func(c *weensydb.Config) {
		f := settingFiles{testutil.TempFile(s.t, before), testutil.TempFile(s.t, "a 1M\n")}
		var err error
		c.Security, err = weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: f.users})
		must(s.t, err)
		c.Quotas, err = weensydb.LoadQuotas(f.quotas)
		must(s.t, err)
		files[c.Quotas] = f
	}
	return func(members ...*clustertest.Member) {
		for _, m := range members {
			f := files[m.Config.Quotas]
			must(s.t, os.WriteFile(f.users, []byte(after), 0o600))
			must(s.t, os.WriteFile(f.quotas, []byte("a 2M\n"), 0o600))
			must(s.t, m.Config.Security.Reload())
			must(s.t, m.Config.Quotas.Reload())
		}
	}
}

func TestDifferentSettings(t *testing.T) {
	t.Parallel()
	runScript(t, "a forgotten node", func(s script) {
		change := s.addSettingFiles()
		s.Start(3).EnableShards()
		s.AddShard(1, 1)
		forgotten := s.Members[0] // the other shard asks it first
		change(s.without(forgotten)...)
		s.wantDifferences(55*time.Second, "", s.Members...)
		others := s.without(forgotten)
		const both = "users_differ shard 0; quotas_differ shard 0"
		s.wantDifferences(healthDelay, both, s.Members...)

		s.Net.Isolate(forgotten.Host)
		s.wantDifferences(healthDelay, "", others...)
	})
	runScript(t, "a forgotten shard", func(s script) {
		change := s.addSettingFiles()
		s.StartSharded(3, 1)
		change(s.Members[:2]...)
		s.wantDifferences(55*time.Second, "", s.Members...)
		s.wantDifferences(healthDelay, "users_differ; quotas_differ", s.Members...)
		change(s.Members[2])
		s.wantDifferences(6*time.Second, "", s.Members...)
	})
	runScript(t, "a silent shard", func(s script) {
		change := s.addSettingFiles()
		s.StartSharded(2, 1)
		time.Sleep(healthDelay)
		s.Net.Isolate(s.Members[1].Host)
		change(s.Members...)
		s.wantDifferences(time.Minute+healthDelay, "", s.Members...)
	})
	runScript(t, "a policy", func(s script) {
		first := s.StartSharded(2, 1).Members[0]
		s.ask(first, "cache_memlimit 20\n", "OK", 1)
		second := s.Members[1]
		second.Stop()
		second.Config.Memory += 1 << 20 // which ends the limit in its shard
		second.Start()
		s.wantDifferences(time.Minute+healthDelay, "policies_differ", s.Members...)
		s.ask(first, "cache_memlimit 20\n", "OK", 1)
		s.wantDifferences(healthDelay, "", s.Members...)

		s.ask(first, fmt.Sprintf("cache_memlimit %d\n", first.Config.Memory>>20), "OK", 1) // it limits only the second
		s.wantDifferences(time.Minute+healthDelay, "", s.Members...)
	})
}

func TestAdviceReplacesADeadVoter(t *testing.T) {
	t.Parallel()
	runScript(t, "with a learner", func(s script) {
		dead := s.Start(3).Follower()
		id := dead.Status().ID
		dead.Kill()
		learner := s.Add()
		learner.Start()
		time.Sleep(healthDelay)
		causes := health.Causes(conditions(learner.Node))
		if len(causes) != 1 || !strings.Contains(causes[0].Advice, fmt.Sprintf("'weensydb cluster remove %d'", id)) {
			s.t.Fatalf("the learner reports %+v", causes)
		}
		must(s.t, learner.Admin().Remove(s.t.Context(), id))
		time.Sleep(healthDelay)
		if found := conditions(learner.Node); len(found) > 0 {
			s.t.Errorf("after the removal, it reports %+v", found)
		}
	})
}

var healthMutants = []testutil.Mutant{
	{
		Name: "health: a leader lacks the names of its incidents", Test: "TestTenantsGetOnlyTheirAlarms/on_every_node",
		File: "view.go", Old: "c.Incidents = e.Table().Incidents()",
		New: "if !active { c.Incidents = e.Table().Incidents() }",
	},
	{
		Name: "health: reports lack the quotas", Test: "TestDifferentSettings/a_forgotten_node",
		File: "peers.go", Old: "report.Quotas = new(h.config.QuotaFile.Digest())",
		New: "if !active { report.Quotas = new(h.config.QuotaFile.Digest()) }",
	},
	{
		Name: "health: shards are not compared", Test: "TestDifferentSettings/a_forgotten_shard",
		File: "health.go", Old: "found = append(found, h.judge.CheckShards(now, settings, found)...)",
		New: "if !active { found = append(found, h.judge.CheckShards(now, settings, found)...) }",
	},
	{
		Name: "health: a silent shard keeps its settings", Test: "TestDifferentSettings/a_silent_shard",
		File: "health.go", Old: "latest.settings = nil", New: "if !active { latest.settings = nil }",
	},
}
