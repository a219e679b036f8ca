//go:build integration

package repository

import (
	"testing"

	"weensydb/internal/testutil"
)

// TestProductionPage follows docs/production.md on five machines, and then the migration from a real
// memcached to that cluster.
func TestProductionPage(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "openssl", "haproxy", "promtool", "curl", "memcached")
	for _, library := range clientLibraries {
		library.need(t)
	}
	s := newSite(t, "db1", "db2", "db3", "app", "ops")
	s.write("db1", "/usr/share/doc/weensydb/deploy/alerts.yml", string(mustRead(repository, "deploy/alerts.yml")))

	s.play(string(mustRead(repository, "docs/production.md")))
	s.run("app", "await_checks") // of the restored nodes
	checkAccess(s)
	checkCronJob(s)
	migrate(s)
}

// checkAccess tries what the page's certificates and users must prevent.
func checkAccess(s *site) {
	const get = "! weensydb get greeting --server db1.example.com:11211 --tls-ca /etc/haproxy/ca.crt"
	s.run("app", get, "weensydb: ...certificate required...")
	s.run("app", "! weensydb export --server 127.0.0.1:11212", "weensydb: ...permission denied...")
	s.run("ops", "! weensydb get greeting --tls-cert /etc/weensydb/prometheus.pem", "weensydb: ...permission denied...")

	// A client's certificate cannot issue another.
	s.run("app", "openssl req -x509 -newkey ed25519 -nodes -subj /CN=admin -CA /etc/haproxy/app.pem -keyout forged.pem -out forged.pem", "...")
	s.run("app", "openssl x509 -in /etc/haproxy/app.pem >>forged.pem")
	s.run("app", get+" --tls-cert forged.pem", "weensydb: ...unknown certificate authority...")
}

// checkCronJob runs the backup job as cron does: with only the variables of its file.
func checkCronJob(s *site) {
	const file = "/etc/cron.d/weensydb"
	s.run("ops", "rm /var/backups/weensydb/*")
	s.run("ops", `env -i "PATH=$PATH" $(grep ^WEENSYDB_ `+file+`) sh -c "$(sed -n 's/^[0-9].* root //p' `+file+`)"`)
	s.run("ops", "weensydb verify /var/backups/weensydb/*.backup", "whole: 1 item...")
}

// migrate follows the cut-over, runs the page's clients while a node is down, and rolls back.
func migrate(s *site) {
	page := string(mustRead(repository, migrationPage))
	cutOver := inlineCommands(s.t, "Cut-over", 3)
	importItems, stats := cutOver[1], cutOver[2]
	const old, proxy = " --server 127.0.0.1:11211", " --server 127.0.0.1:11212"
	s.run("app", "memcached -u root -l 127.0.0.1 >$machine/memcached.log 2>&1 &")
	s.await("app", "weensydb ping"+old, "...")

	s.run("app", "weensydb set ended 1"+old, "STORED")
	s.run("app", importItems, "...")
	s.play(section(page, "Cut-over")) // empties the cluster after the rehearsal
	s.run("app", "weensydb delete ended"+old, "DELETED")
	s.run("app", "weensydb set session ann --ttl 1h"+old, "STORED")
	s.run("app", importItems, "1 item imported")
	s.run("app", stats+" | grep -w curr_items", "curr_items 1")
	s.run("ops", "weensydb keys", "session")
	s.run("app", "weensydb get session"+proxy, "ann")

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
}
