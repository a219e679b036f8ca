//go:build integration

package repository

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

const viaProxy = " --server 127.0.0.1:11212"

func manualPage(name string) string { return string(mustRead(repository, "docs/"+name+".md")) }

// sixNodes are the nodes of the guide's description.
var sixNodes = []string{"db1", "db2", "db3", "db4", "db5", "db6"}

// TestGuide follows the guide from docs/production.md to its end, on one set of machines. A plain run stops
// after the first page.
func TestGuide(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "openssl", "prometheus", "promtool", "memcached", "jq", "ss")
	needDalli(t)
	s := newSite(t, append([]string{"db7", "db8", "db9", "app", "ops"}, sixNodes...)...)
	for _, machine := range []string{"db1", "app"} { // as the package does
		s.run(machine, "systemctl start weensydb")
	}

	setUp, rest, _ := strings.Cut(manualPage("production"), "## Connect the application")
	wantEffort(t, setUp, 1)
	s.play(setUp)
	s.run("app", "! systemctl is-active weensydb", "inactive")
	s.play(rest)
	if !testutil.Full() {
		t.Run("later pages", func(t *testing.T) { testutil.SoakOnly(t) }) // reports the skip
		return
	}
	for _, step := range []func(*site){
		safeguard, forgetOldDatabase, checkAccess, migrate, maintain, checkPrometheus, addShard,
		dataWasDeleted, valuesWereOverwritten, jobIsPoisonous, lockIsStuck, requestsAreSlow, backupsFail,
		credentialsHaveLeaked, certificatesHaveExpired, diskDied, memoryIsFull, clusterMoves, firstShardDied,
	} {
		s.awaitCluster()
		step(s)
	}
}

// wantEffort requires that a procedure has at most so many files, and six command lines.
func wantEffort(t *testing.T, markdown string, maxFiles int) {
	t.Helper()
	files, commands := 0, 0
	for _, b := range blocksOf(markdown) {
		if strings.HasPrefix(b.lines[0], "# on ") {
			commands += len(consoleSteps(b.lines[1:])) * len(strings.Split(b.lines[0], ","))
		} else {
			files++
		}
	}
	if files > maxFiles || commands == 0 || commands > 6 {
		t.Errorf("the procedure has %d files and %d command lines", files, commands)
	}
}

// awaitCluster waits until no slots are moving, and all nodes are ready.
func (s *site) awaitCluster() {
	s.t.Helper()
	s.await("ops", "weensydb cluster status --wait 3", "cluster ...: 2 shards, balanced", "...")
}

// applyCommands returns the two commands of the guide for a changed description.
func applyCommands() (generate, installAndCheck string) {
	steps := consoleSteps(blocksOf(section(manualPage("production"), "Apply a description"))[0].lines[1:])
	return steps[0].command, steps[1].command
}

// apply runs the guide's commands for a changed description, after which nothing may remain to do.
func (s *site) apply() {
	s.t.Helper()
	s.install()
	s.awaitAgreement("...", "no differences")
}

// install is apply without the check.
func (s *site) install() {
	s.t.Helper()
	generate, installAndCheck := applyCommands()
	install, _, _ := strings.Cut(installAndCheck, " && ")
	s.run("ops", generate+" && "+install, "...")
}

// wantDifference requires that the check fails, with these lines among others.
func (s *site) wantDifference(lines ...string) {
	s.t.Helper()
	s.await("ops", "! weensydb setup check . --wait 0", slices.Concat([]string{"..."}, lines, []string{"..."})...)
}

// withClient runs testdata/site/client from before do until after it, and returns how often it got each reply.
func (s *site) withClient(verb string, do func()) map[string]int {
	s.t.Helper()
	const awaitReplies = `n=$(wc -l <client.out); until [ $(wc -l <client.out) -ge $((n + %d)) ]; do sleep 0.05; done`
	s.run("app", "rm -f client.stop; : >client.out; client "+verb+" >$machine/client.log 2>&1 & client=$!")
	s.run("app", fmt.Sprintf(awaitReplies, 1)) // in an outage, the proxy holds each request for 10 seconds
	do()
	s.run("app", fmt.Sprintf(awaitReplies, 20))
	s.run("app", "touch client.stop && wait $client")
	replies := map[string]int{}
	for line := range strings.Lines(s.output("app", "cat client.out")) {
		replies[strings.TrimSpace(line)]++
	}
	return replies
}

// withoutFailedWrites requires that every write of a client succeeds during do, and takes effect once.
func (s *site) withoutFailedWrites(do func()) {
	s.t.Helper()
	replies := s.withClient("incr", do)
	if len(replies) != 1 || replies["HD"] == 0 {
		s.t.Fatalf("the replies to the client's writes: %v", replies)
	}
	s.wantCounted(replies)
}

// withoutLostWrites is withoutFailedWrites for a procedure with downtime.
func (s *site) withoutLostWrites(do func()) {
	s.t.Helper()
	s.wantCounted(s.withClient("incr", do))
}

// wantCounted requires that the client's counters have each acknowledged increment, and perhaps the other ones.
func (s *site) wantCounted(replies map[string]int) {
	s.t.Helper()
	const counters = "for key in $(weensydb keys client:); do weensydb get $key && echo; done"
	var sum, sent int
	_, err := fmt.Sscan(s.output("ops", counters+" | awk '{ sum += $1 } END { print sum }'"), &sum)
	for _, count := range replies {
		sent += count
	}
	if err != nil || replies["HD"] == 0 || sum < replies["HD"] || sum > sent {
		s.t.Fatalf("the counters add up to %d (%v), after these replies: %v", sum, err, replies)
	}
	s.run("ops", "weensydb delete --prefix client:", "DELETED ...") // too few for a burst in the archive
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

// safeguard follows docs/safeguards.md.
func safeguard(s *site) {
	page := manualPage("safeguards")
	// A new application restarts the proxy, and this site's systemctl holds no sockets meanwhile. TestGuest in deploy
	// checks with systemd that no client notices.
	s.withoutLostWrites(func() {
		s.edit("ops", "cluster.toml", blocksOf(smallSizes.Replace(page))[0].lines[1:]...)
		s.apply()
		s.await("ops", "weensydb stats quotas --each | grep -c 'prefix reports:'", "6")
	})
	s.await("app", "weensydb set reports:1 a --server 127.0.0.1:11213", "STORED")
	s.run("app", "! weensydb get greeting --server 127.0.0.1:11213", "weensydb: ...permission denied...")
	s.run("ops", "weensydb delete reports:1", "DELETED...")

	s.play(section(page, "Backups and the archive"))
	s.run("ops", "weensydb verify /var/backups/weensydb/*.backup", "whole: 1 item...")
	s.run("ops", "systemctl start weensydb-verify")
	s.run("ops", "openssl pkcs12 -export -in secrets/users/admin.pem -out admin.p12 -passout pass:a")

	awaitArchive(s, "last")
	s.play(section(page, "Restore the whole cluster"))
	s.run("ops", "weensydb get greeting", "hello")
	s.run("ops", "weensydb delete last", "DELETED...")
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

	s.withoutFailedWrites(func() {
		s.run("ops", "weensydb setup generate . --renew", "renewed the certificates until ...", "...")
		s.apply()
		const served = "openssl s_client -connect db6.example.com:6163 -cert /etc/weensydb/admin.pem 2>/dev/null"
		serial := s.output("ops", "openssl x509 -noout -serial -in secrets/nodes/db6.example.com.pem")
		s.await("ops", served+" | openssl x509 -noout -serial", strings.TrimSpace(serial))
	})

	const asReports = "weensydb keys reports: --tls-cert reports.pem"
	s.run("ops", "cp secrets/users/reports.pem . && "+asReports)
	s.run("ops", "sed -i /^reports/d cluster.toml")
	s.apply()
	s.await("ops", "! "+asReports, "weensydb: ...")
}

// checkPrometheus waits until Prometheus reads every node and the archiver, and has the alert rules.
func checkPrometheus(s *site) {
	const query = "promtool query instant http://127.0.0.1:9090 "
	s.await("ops", query+`'sum(up{job="weensydb"})'`, "{} => 6 ...")
	s.await("ops", query+`'sum(up{job="weensydb-archiver"})'`, "{} => 1 ...")
	s.run("ops", "curl -sS http://127.0.0.1:9090/api/v1/rules | grep -c WeensyDBDown", "1")
}

// addShard ends with the removal of the new shard, whose machines a later step needs.
func addShard(s *site) {
	blocks := blocksOf(section(manualPage("maintenance"), "Add a shard"))
	s.withoutFailedWrites(func() {
		s.playBlocks(blocks)
		s.apply()
		s.run("ops", "weensydb cluster status", "cluster ...: 3 shards, balanced", "...")
	})
	s.run("ops", "sed -i /db7/d cluster.toml")
	s.run("ops", "weensydb setup generate . --moved-or-lost $(seq -s , -f db%g.example.com 7 9)", "...")
	s.install()
	s.wantDifference("shard 2: The description does not have this shard.", "  weensydb cluster shard remove 2")
	s.run("ops", "weensydb cluster shard remove 2 2>/dev/null", "removed shard 2")
	for _, machine := range []string{"db7", "db8", "db9"} {
		s.await(machine, "! systemctl is-active weensydb", "inactive")
		s.run(machine, "rm -r /var/lib/weensydb/data")
	}
}

func clusterMoves(s *site) {
	join, remove, _ := strings.Cut(section(manualPage("maintenance"), "Move to new machines"), "**3.")
	s.play(join)
	s.apply()
	s.await("ops", "weensydb cluster status | grep -cE '^0 .*(leader|follower).* ready$'", "5")
	s.await("ops", "weensydb cluster status | grep -c '^0 .* ready$'", "6")
	s.run("ops", `sed -i 's/"db[123].example.com", //g' cluster.toml`)
	s.install()
	s.wantDifference("  weensydb cluster remove 3 --shard 0")
	s.play(remove)
	awaitArchive(s, "moved")
	s.awaitCluster()
	s.run("app", "weensydb keys cart:"+viaProxy+" | wc -l", "500")
}

// checkAccess tries what the page's certificates and users must prevent.
func checkAccess(s *site) {
	const get = "! weensydb get greeting --server db1.example.com:11211 --tls-ca /etc/weensydb/ca.crt"
	s.run("app", get, "weensydb: ...certificate required...")
	s.run("app", "! weensydb export --server 127.0.0.1:11212 >/dev/null", "weensydb: ...permission denied...")
	s.run("app", `printf 'flush_all\r\nquit\r\n'`+toProxy, "CLIENT_ERROR permission denied...")
	s.run("ops", "! weensydb get greeting --tls-cert secrets/users/prometheus.pem", "weensydb: ...permission denied...")

	// A client's certificate cannot issue another.
	const forge = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=admin -keyout forged.pem -out forged.pem"
	s.run("app", forge+" -config /dev/null -CA /etc/weensydb/apps/app.pem", "...")
	s.run("app", "openssl x509 -in /etc/weensydb/apps/app.pem >>forged.pem")
	s.run("app", get+" --tls-cert forged.pem", "weensydb: ...unknown certificate authority...")
}

// migrate follows the cut-over, runs the page's client while a node is down, and rolls back.
func migrate(s *site) {
	cutOver := inlineCommands(s.t, "Cut-over", 4)
	importItems, stats, deletePrefix := cutOver[1], cutOver[2], cutOver[3]
	const old = " --server 127.0.0.1:11211"
	s.run("app", "memcached -u root -l 127.0.0.1 >$machine/memcached.log 2>&1 &")
	s.await("app", "weensydb ping"+old, "...")

	s.run("app", "weensydb set ended 1"+old, "STORED")
	s.run("app", importItems, "...")
	s.run("app", strings.Replace(deletePrefix, "PREFIX", "end", 1), "DELETED 1")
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
	s.write("app", "program", dalliProgram(s.t))
	s.run("app", "ruby program", "hello")

	rollback := inlineCommands(s.t, "Rollback", 3)
	s.run("ops", rollback[1]+" && scp items.json app.example.com:", "...")
	s.run("app", "weensydb delete session"+old, "DELETED")
	s.run("app", rollback[2], "...")
	s.run("app", "weensydb get session"+old, "ann")
	s.run("db3", "systemctl start weensydb")
}
