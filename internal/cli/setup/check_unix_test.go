//go:build unix

package setup

import (
	"crypto/x509"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config/quotafile"
	"weensydb/internal/cli/serve"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/storage/store"
)

func verifyCertificate(cert, trusted string, now time.Time) error {
	certs, _ := auth.ParseCertificates(cert)
	authorities, _ := auth.ParseCertificates(trusted)
	_, err := certs[0].Verify(x509.VerifyOptions{Roots: auth.Pool(authorities), CurrentTime: now})
	return err
}

func (s *site) plan() *plan {
	d, err := describedIn(s.dir)
	must(s.t, err)
	p, err := newPlan(s.dir, d, s.now, generateOptions{})
	must(s.t, err)
	return p
}

// observationOf returns what a healthy cluster with two shards reports once it runs with the bundles of s.
func observationOf(t *testing.T, s *site) *observation {
	seen := &observation{status: admin.Status{Leader: 1, Version: 8, Moving: new(false)}}
	for i, n := range s.plan().nodes {
		b := s.bundle(n.host)
		users, err := auth.ParseUsers(b.text(usersPath))
		must(t, err)
		keys, err := transport.KeyFingerprints(b.text(clusterKeyPath))
		must(t, err)
		authorities, _ := auth.ParseCertificates(b.text(caPath))
		cert, _, _ := strings.Cut(b.text(serverCertPath), "-----BEGIN PRIVATE")
		seen.nodes = append(seen.nodes, observedNode{node: n, cert: cert, ConfigReport: serve.ConfigReport{
			File: checksum(b.text(configPath)), Users: auth.DigestOfUsers(users), Quotas: quotafile.Digest(loadQuotas(t, b)),
			ClientCA: auth.DigestOfCertificates(authorities), Serving: true, ArchiveAgeMillis: new(int64(1000)),
		}})
		member := admin.NodeStatus{
			ID: uint64(i%3 + 1), Shard: new(n.shard), Address: address(n.host, clusterPort), Role: admin.Follower,
			Voter: true, Ready: true, Leader: 1, Keys: keys,
		}
		if member.ID == 1 {
			member.Role = admin.Leader
			seen.status.Shards = append(seen.status.Shards, admin.ShardStatus{
				ID: n.shard, Slots: 1, State: "active", Leader: 1, Available: true, Version: 8,
			})
		}
		seen.status.Nodes = append(seen.status.Nodes, member)
	}
	return seen
}

// A scene is what a check compares.
type scene struct {
	*site
	seen *observation
	ops  *host
}

func newScene(t *testing.T) *scene {
	t.Setenv("WEENSYDB_CLUSTER", "db0:6164,db1:6164")
	t.Setenv("WEENSYDB_CLUSTER_KEY", clusterKeyPath)
	s := generated(t, twoShards+shop)
	ops := newHost(t, "ops")
	ops.install(s.bundle("ops"), consent{})
	return &scene{s, observationOf(t, s), ops}
}

func (s *scene) compare() *comparison {
	for i, n := range s.plan().nodes { // a node that the description has gained does not answer
		if i == len(s.seen.nodes) || s.seen.nodes[i].host != n.host {
			s.seen.nodes = slices.Replace(s.seen.nodes, i, min(i+1, len(s.seen.nodes)), observedNode{node: n, err: errInjected})
		}
	}
	s.seen.nodes = s.seen.nodes[:len(s.plan().nodes)]
	return compare(s.plan(), s.seen, s.ops.machine)
}

// edit applies a change of the description on ops only.
func (s *scene) edit(old, with string) {
	s.ops.update(s.site, replaced(s.t, twoShards+shop, old, with))
}

// apply is edit, after which the nodes that answer have their bundles too.
func (s *scene) apply(old, with string) {
	s.edit(old, with)
	s.seen.nodes = observationOf(s.t, s.site).nodes
}

func TestCheckFindsEachDifference(t *testing.T) {
	const install = "ssh db2 weensydb setup install - <bundles/db2"
	const restart = "ssh db2 systemctl restart weensydb && weensydb cluster status --timeout 10m --wait 3"
	for _, c := range []struct {
		name   string
		change func(*scene)
		want   string // a part of the output
	}{
		{"nothing", func(*scene) {}, "not checked (no node): app\nno differences"},
		{"edited", func(s *scene) { s.write(descriptionName, twoShards) }, "secrets.\n  weensydb setup generate "},
		{"deleted line", func(s *scene) { s.write(descriptionName, oneShard) }, "--moved-or-lost db4,db5,db6"},
		{"settings", func(s *scene) { s.edit("3G", "6G") }, "its bundle in: settings, quotas.\n  " + install},
		{"users", func(s *scene) { s.edit("}", ", rights = 'read'}") }, install + "\n  If users were added there by hand"},
		{"certificate", func(s *scene) { s.renew() }, "in: certificate.\n  " + install},
		{"CA", func(s *scene) { s.rotate(addStep) }, "in: CA.\n  " + install},
		{"cluster key", func(s *scene) { s.seen.status.Nodes[1].Keys = nil }, "in: cluster key.\n  " + install},
		{"restart", func(s *scene) { s.seen.nodes[1].Restart = []string{"memory"} }, "a restart for memory.\n  " + restart},
		{"group", func(s *scene) { s.seen.nodes[1].KeyGroup = "weensydb-secrets" }, install + " && " + restart},
		{"reload", func(s *scene) { s.seen.nodes[1].ReloadFailed = true }, "db2: The server cannot load its files."},
		{"silent", func(s *scene) { s.seen.nodes[1].err = errInjected }, "not checked (no answer): db2"},
		{"frozen", func(s *scene) { s.seen.nodes[1].err = os.ErrDeadlineExceeded }, "timeout\n  Check the machine"},
		{"other CA", func(s *scene) { s.seen.nodes[1].err = x509.UnknownAuthorityError{} }, "another CA than secrets."},
		{"slow", func(s *scene) { s.seen.status.Nodes[4].Slow = "disk" }, "shard 1, node 2: "},
		{"application", func(s *scene) { s.renew() }, "too.\n  ssh app weensydb setup install - <bundles/app"},
		{"old release", func(s *scene) { s.seen.nodes[1].err = errOldRelease }, "db2: The node runs a release before"},
		{"no cluster", func(s *scene) { s.seen.clusterErr = errors.New("no member\ndb1") }, "is unknown: no member.\n"},
		{"restoring", func(s *scene) { s.seen.status.Restoring = true }, "A restore has not ended"},
		{"moving", func(s *scene) { *s.seen.status.Moving = true }, "--wait 1h"},
		{"unavailable", func(s *scene) { s.seen.status.Nodes[4].Role = admin.Unreachable }, "shard 1: Fault tolerance is lost"},
		{"shard", func(s *scene) { s.apply(`, ["db4", "db5", "db6"]`, "") }, "\n  weensydb cluster shard remove 1\n"},
		{"shard, not installed", func(s *scene) { s.edit(`, ["db4", "db5", "db6"]`, "") }, "this shard.\n  Resolve the"},
		{"shard, not generated", func(s *scene) { s.write(descriptionName, oneShard+shop) }, "this shard.\n  Resolve the"},
		{"shell of another cluster", func(s *scene) {
			s.t.Setenv("WEENSYDB_CLUSTER", "other:6164")
			s.apply(`, ["db4", "db5", "db6"]`, "")
		}, "remove 1 --cluster db1:6164,db2:6164,db3:6164 --cluster-key secrets/cluster.key\n"},
		{"new node", func(s *scene) { s.edit("db5", "db7") }, "db7: The node has not joined shard 1."},
		{"old node", func(s *scene) { s.edit("db5", "db7") }, "node 2 of shard 1.\n  Remove it only when"},
		{"replaced node", func(s *scene) {
			s.apply("db5", "db7")
			learner := s.seen.status.Nodes[4]
			learner.ID, learner.Address, learner.Voter = 4, "db7:6164", false
			s.seen.status.Nodes = append(s.seen.status.Nodes, learner)
		}, "db5: The description does not have node 2 of shard 1.\n  weensydb cluster remove 2 --shard 1\n"},
		{"learner", func(s *scene) {
			n := &s.seen.status.Nodes[4]
			n.Role, n.Voter, n.Ready, n.Error = admin.Learner, false, false, admin.ReasonCatchingUp
		}, "db5: The node is not ready: catching up."},
		{"voters", func(s *scene) { s.seen.status.Nodes[1].Voter, s.seen.status.Nodes[2].Voter = false, false }, "1 of 3 voters"},
		{"policy", func(s *scene) { s.seen.status.Eviction = store.EvictAny }, "\n  weensydb cluster evict none\n"},
		{"policy of a shard", func(s *scene) { s.seen.status.Shards[1].Eviction = store.EvictAny }, "Shard 1 has the eviction"},
		{"quota", func(s *scene) {
			s.seen.nodes[4].QuotaUsage = map[string]int64{"*": 1 << 30}
			s.edit(`"1G"`, `"1.5G"`)
		}, "Keys use 1GiB, but the quota of all other keys is 512MiB"},
		{"expiry", func(s *scene) { s.now = s.now.Add(300 * day) }, "expire within 90 days.\n  weensydb setup generate . --renew"},
		{"CA's expiry", func(s *scene) { s.now = s.now.Add(3600 * day) }, "\n  weensydb setup generate . --rotate add"},
		{"archive", func(s *scene) {
			for i := range s.seen.nodes {
				s.seen.nodes[i].ArchiveAgeMillis = new(int64(600_000 + i))
			}
		}, "ops: The archive has not advanced for 10m0s."},
		{"timer", func(s *scene) { s.ops.units[backupTimer].active = false }, "ssh ops systemctl start " + backupTimer},
		{"file of ops", func(s *scene) { must(s.t, os.Remove(s.ops.path(adminCertPath))) }, "ops: The machine differs"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScene(t)
			c.change(s)
			before, machine := stateOf(t, s.dir), s.ops.state()
			found := s.compare()
			output := strings.NewReplacer(s.dir+"/", "", s.dir, ".").Replace(found.text().String())
			wantIn(t, output, c.want)
			wantEqual(t, "agrees", found.Agrees, c.name == "nothing")
			wantState(t, "the directory", stateOf(t, s.dir), before)
			wantState(t, "the machine", s.ops.state(), machine)
		})
	}
}

func TestCheckNeedsTheSecrets(t *testing.T) {
	s := newSite(t)
	s.write(descriptionName, single)
	wantError(t, (&checkCommand{Dir: s.dir}).Run(nil), "put your copy of that directory there")
}

func TestCheckNamesWhatItCannotCheck(t *testing.T) {
	s := generated(t, twoShards+shop+"blog = {machines = ['db2', 'web']}")
	found := compare(s.plan(), observationOf(t, s), newHost(t, "laptop").machine)
	wantEqual(t, "output", found.text().String(),
		"not checked (no node): app ops web\nnot checked (except for its node): db2\nno differences")
}
