//go:build integration

package repository

import (
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// describe writes the guide's description, with other shards unless the argument is empty.
func (s *site) describe(shards string) {
	s.t.Helper()
	s.play(section(manualPage("production"), "Describe the cluster"))
	if shards != "" {
		s.setShards(shards)
	}
}

// setShards replaces the list of shards. Its names lack the domain.
func (s *site) setShards(shards string) {
	s.t.Helper()
	s.run("ops", `sed -i '/^shards.*\[$/,/^]/d; /^shards/d; 1a shards = `+shards+`' cluster.toml`)
	s.run("ops", `sed -i 's/db[0-9]/"&.example.com"/g' cluster.toml`)
}

const useProfile = ". /etc/profile.d/weensydb.sh"

// wantOutage requires that running nodes are not ready, and that they say why.
func (s *site) wantOutage(machines ...string) {
	s.t.Helper()
	const curl = "curl -sS -w '%{http_code}' --cacert /etc/weensydb/ca.crt --cert /etc/weensydb/admin.pem "
	for _, machine := range machines {
		s.await("ops", curl+"https://"+machine+".example.com:6163/readyz", "...waiting...", "503")
	}
}

// TestRecovery erases shard 0 and then all disks, and recovers onto new machines.
func TestRecovery(t *testing.T) {
	t.Parallel()
	machines := append([]string{"app", "ops"}, sixNodes...)
	old := newSite(t, machines...)
	old.describe("")
	old.install()
	old.run("ops", useProfile+" && weensydb cluster create", "...", "created cluster ...")
	old.run("ops", "seq -f 'set key:%g a' 100 | weensydb txn", "...")
	old.run("ops", "weensydb send jobs first", "...")
	awaitArchive(old, "greeting")

	old.loseDisks(sixNodes[:3]...)
	old.startNodes(sixNodes[:3]...)
	old.wantOutage(sixNodes[:3]...)
	old.run("ops", "! weensydb cluster create", "weensydb: ...member...", "...")
	old.wantOutage(sixNodes[:3]...)
	old.loseDisks(sixNodes[3:]...)
	old.startNodes(sixNodes[3:]...)
	old.wantOutage(sixNodes...)
	old.run("app", "weensydb get greeting"+viaProxy+" 2>/dev/null; echo $?", "3") // a miss would be 1
	old.run("ops", "! weensydb health", "...")
	for _, machine := range sixNodes {
		old.run(machine, "grep -cE 'founded|joined' $machine/weensydb.log", "1") // before the loss
		old.run(machine, "systemctl kill --signal KILL weensydb")
	}
	old.run("ops", "systemctl stop weensydb-archive")

	s := newSite(t, machines...)
	s.run("ops", "cp "+old.dir+"/ops/root/cluster.toml . && cp -R "+old.dir+"/ops/lib/weensydb-archive /var/lib/")
	_, procedure, _ := strings.Cut(section(manualPage("safeguards"), "Restore the whole cluster"), "If the machines are lost")
	wantEffort(t, procedure, 0)
	b := blocksOf(procedure)[0]
	create := slices.IndexFunc(b.lines, func(line string) bool { return strings.Contains(line, "cluster create") })
	s.playBlocks([]block{{lang: b.lang, lines: b.lines[:create]}})
	replies := s.withClient("get", func() {
		s.playBlocks([]block{{lang: b.lang, lines: append([]string{b.lines[0]}, b.lines[create:]...)}})
	})
	if len(replies) != 2 || replies["closed"] == 0 || replies["HD"] == 0 {
		t.Errorf("a client must see an outage and then its key, but got %v", replies)
	}
	s.run("ops", "weensydb keys key: | wc -l", "100")
	s.run("ops", "weensydb recv jobs", "first")
	s.await("ops", "weensydb health", "healthy")
	s.await("ops", "weensydb archive log /var/lib/weensydb-archive | grep -c 'restorable from'", "2")

	s.run("app", "sed -i /db6/d /etc/hosts && systemctl restart weensydb-proxy")
	s.run("app", "weensydb get greeting"+viaProxy, "1")
}

// TestSetUpByHand follows that part of docs/setup.md, and then adopts the cluster.
func TestSetUpByHand(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "openssl", "promtool", "haproxy", "ss")
	s := newSite(t, "db1", "db2", "db3", "app", "ops")
	page := manualPage("setup")
	s.play(section(page, "Set up by hand"))
	s.run("ops", "cp prometheus.pem /etc/prometheus && promtool check config /etc/prometheus/prometheus.yml", "...")
	s.run("app", "systemctl restart haproxy")
	s.await("app", "weensydb keys"+viaProxy)
	s.run("app", "weensydb set greeting hello"+viaProxy, "STORED")
	s.run("ops", `env -i "PATH=$PATH" sh -c "$(sed -n 's/^0 3 .* root //p' /etc/cron.d/weensydb)"`)
	s.run("ops", "weensydb verify /var/backups/weensydb/*.backup", "whole: 1 item...")
	awaitArchive(s, "archived")

	s.run("ops", "cd")
	s.describe("[[db1, db2, db3]]")
	s.run("ops", "sed -i s/11212/11213/ cluster.toml")
	s.play(section(page, "Adopt a cluster"))
	for _, machine := range []string{"db1", "db2", "db3"} {
		s.run(machine, "grep -c '^# Written by' /etc/weensydb/weensydb.toml", "1")
		s.run(machine, "systemctl restart weensydb")
		s.run("ops", "weensydb cluster status --wait 3", "...")
	}
	s.await("app", "weensydb get greeting"+viaProxy, "hello") // with the old certificate
	s.await("app", "weensydb get greeting --server 127.0.0.1:11213", "hello")
	awaitArchive(s, "adopted")

	haproxyAwaitsSlowHandshake(s)
	haproxyLeavesSilentNode(s)
}

// TestSingleServer sets one up, restores it, moves it, grows it into a cluster, and restores that without shards.
func TestSingleServer(t *testing.T) {
	t.Parallel()
	s := newSite(t, "db1", "db2", "db3", "app", "ops")
	s.describe("[[db1]]")
	s.install()
	s.run("db1", "! systemctl start weensydb")
	s.run("ops", "ssh db1.example.com weensydb setup install --new-database - <bundles/db1.example.com", "...")
	s.apply()
	s.run("ops", useProfile)
	s.run("app", "weensydb set greeting hello"+viaProxy, "STORED")
	awaitArchive(s, "archived")
	s.await("ops", "weensydb health", "healthy")

	restore := smallSizes.Replace(section(manualPage("safeguards"), "Restore without shards"))
	start, end := strings.Index(restore, "$ weensydb cluster init"), strings.Index(restore, "$ chown")
	s.run("ops", "weensydb archive restore /var/lib/weensydb-archive latest.backup --latest", "...")
	s.loseDisks("db1")
	s.install()
	s.run("db1", "! systemctl start weensydb")
	s.play(restore[:start] + restore[end:])
	s.run("ops", "weensydb get greeting", "hello")
	s.run("db1", "rm -r /var/lib/weensydb/data.empty")

	const install = "ssh db1.example.com weensydb setup install - <bundles/db1.example.com"
	s.edit("ops", "cluster.toml", "+[settings]", "+threads = 2")
	s.run("ops", "weensydb setup generate .", "changed bundles: db1.example.com")
	s.wantDifference("db1.example.com: The machine differs from its bundle in: settings.", "  "+install)
	s.run("ops", install, "...: installed", "...: restart needed for threads; ...")
	s.run("ops", install, "...: up to date", "...: restart needed for threads; ...")
	s.wantDifference("db1.example.com: The server needs a restart for threads.")
	s.run("db1", "systemctl restart weensydb")
	s.run("ops", install, "...: up to date")

	moveSingleServer(s)
	growSingleServer(s)
	const unsharded = "cluster ...: 3 of 3 voters reachable, tolerates 1 failure"
	s.run("ops", "weensydb cluster status --wait 3", unsharded, "...")
	s.run("ops", "weensydb delete greeting", "DELETED...")

	s.loseDisks("db1", "db2", "db3")
	s.install()
	s.wantOutage("db1")
	s.wantDifference("The state of the cluster is unknown: no member of the cluster answers.")
	s.play(restore)
	s.run("ops", "weensydb cluster status --wait 3", unsharded, "...")
	s.run("ops", "weensydb get greeting", "hello")
}
