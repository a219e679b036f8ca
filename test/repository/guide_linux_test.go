//go:build integration

package repository

import (
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

const viaProxy = " --server 127.0.0.1:11212"

func manualPage(name string) string { return string(mustRead(repository, "docs/"+name+".md")) }

// TestGuide follows the guide from docs/production.md to its end, on one set of machines.
func TestGuide(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "bash", "openssl", "haproxy", "promtool", "curl", "memcached")
	for _, library := range clientLibraries {
		library.need(t)
	}
	s := newSite(t, "db1", "db2", "db3", "db4", "db5", "db6", "db7", "db8", "db9", "app", "ops")
	s.write("ops", "/usr/share/doc/weensydb/deploy/alerts.yml", string(mustRead(repository, "deploy/alerts.yml")))

	s.play(manualPage("production"))
	safeguard(s)
	for _, step := range []func(*site){
		forgetOldDatabase, checkAccess, checkCronJob, migrate, maintain,
		dataWasDeleted, keyIsHot, requestsAreSlow, backupsFail, diskDied, memoryIsFull, clusterMoves,
	} {
		s.awaitCluster()
		step(s)
	}
}

// awaitCluster waits until no slots are moving, and all nodes serve the application.
func (s *site) awaitCluster() {
	s.t.Helper()
	s.await("ops", "weensydb cluster status --wait 3", "cluster ...: 2 shards, balanced", "...")
	s.run("app", "await_checks")
}

func (s *site) loseDisks(machines ...string) {
	for _, machine := range machines {
		s.run(machine, "systemctl kill --signal KILL weensydb && rm -r /var/lib/weensydb/data")
	}
}

func (s *site) startNodes(machines ...string) {
	for _, machine := range machines {
		s.run(machine, "systemctl start --no-block weensydb")
	}
}

// safeguard follows docs/safeguards.md, with both of its ways to restore.
func safeguard(s *site) {
	common, restores, _ := strings.Cut(manualPage("safeguards"), "### Without shards")
	withoutShards, withShards, _ := strings.Cut(restores, "### With shards")
	s.play(common)

	s.run("ops", "systemctl kill --signal KILL weensydb-archive") // so that it sees only the second restore
	s.play(withoutShards)
	s.run("ops", "weensydb get greeting", "hello")
	s.loseDisks("db1", "db2", "db3")
	s.play(withShards)
	s.run("ops", "systemctl start weensydb-archive")
	s.run("ops", "weensydb get greeting", "hello")
}

// forgetOldDatabase ends the rehearsal of a restore.
func forgetOldDatabase(s *site) {
	const archive = " /var/lib/weensydb-archive "
	s.await("ops", "weensydb archive log"+archive+"| grep -c 'restorable from'", "2")
	const oldID = `$(sed -n 's/.*the previous one was \([0-9a-f]*\).*/\1/p' $machine/weensydb-archive.log)`
	s.run("ops", "weensydb archive forget --force"+archive+oldID, "...")
}

func maintain(s *site) {
	s.play(section(manualPage("maintenance"), "Restart the nodes"))

	const asReports = "weensydb keys reports: --tls-cert /etc/weensydb/reports.pem"
	s.run("ops", asReports)
	s.play(section(manualPage("maintenance"), "Change users"))
	s.await("ops", "! "+asReports, "weensydb: ...")

	s.play(section(manualPage("maintenance"), "Renew the certificates"))
	s.run("app", "systemctl restart haproxy")
	const served = "openssl s_client -connect db6.example.com:6163 -cert admin.pem 2>/dev/null"
	serial := s.output("ops", "openssl x509 -noout -serial -in server.pem")
	s.await("ops", served+" | openssl x509 -noout -serial", strings.TrimSpace(serial))
}

// checkAccess tries what the page's certificates and users must prevent.
func checkAccess(s *site) {
	const get = "! weensydb get greeting --server db1.example.com:11211 --tls-ca /etc/haproxy/ca.crt"
	s.run("app", get, "weensydb: ...certificate required...")
	s.run("app", "! weensydb export --server 127.0.0.1:11212 >/dev/null", "weensydb: ...permission denied...")
	s.run("ops", "! weensydb get greeting --tls-cert /etc/weensydb/prometheus.pem", "weensydb: ...permission denied...")

	// A client's certificate cannot issue another.
	s.run("app", "openssl req -x509 -newkey ed25519 -nodes -subj /CN=admin -CA /etc/haproxy/app.pem -keyout forged.pem -out forged.pem", "...")
	s.run("app", "openssl x509 -in /etc/haproxy/app.pem >>forged.pem")
	s.run("app", get+" --tls-cert forged.pem", "weensydb: ...unknown certificate authority...")
}

// checkCronJob runs the backup job as cron does: without the variables of a login shell.
func checkCronJob(s *site) {
	const file = "/etc/cron.d/weensydb"
	s.run("ops", "rm /var/backups/weensydb/*")
	s.run("ops", `env -i "PATH=$PATH" sh -c "$(sed -n 's/^[0-9].* root //p' `+file+`)"`)
	s.run("ops", "weensydb verify /var/backups/weensydb/*.backup", "whole: 1 item...")
}

// migrate follows the cut-over, runs the page's clients while a node is down, and rolls back.
func migrate(s *site) {
	cutOver := inlineCommands(s.t, "Cut-over", 3)
	importItems, stats := cutOver[1], cutOver[2]
	const old = " --server 127.0.0.1:11211"
	s.run("app", "memcached -u root -l 127.0.0.1 >$machine/memcached.log 2>&1 &")
	s.await("app", "weensydb ping"+old, "...")

	s.run("app", "weensydb set ended 1"+old, "STORED")
	s.run("app", importItems, "...")
	s.play(section(manualPage("maintenance"), "Empty the database"))
	s.awaitCluster()
	s.run("ops", "weensydb stats settings --each | grep -c 'flush_enabled no'", "6")
	s.run("app", "weensydb delete ended"+old, "DELETED")
	s.run("app", "weensydb set session ann --ttl 1h"+old, "STORED")
	s.run("app", importItems, "1 item imported")
	s.run("app", stats+" | grep -w curr_items", "curr_items 1")
	s.run("ops", "weensydb keys", "session")
	s.run("app", "weensydb get session"+viaProxy, "ann")

	s.run("db3", "systemctl stop weensydb")
	for _, library := range clientLibraries {
		s.write("app", "program", library.program(s.t))
		s.run("app", library.probe[0]+" program", "hello")
	}

	rollback := inlineCommands(s.t, "Rollback", 3)
	s.run("ops", rollback[1]+" && scp items.json app.example.com:", "...")
	s.run("app", "weensydb delete session"+old, "DELETED")
	s.run("app", rollback[2], "...")
	s.run("app", "weensydb get session"+old, "ann")
	s.run("db3", "systemctl start weensydb")
}
