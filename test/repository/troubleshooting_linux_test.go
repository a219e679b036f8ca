//go:build integration

package repository

import (
	"fmt"
	"regexp"
	"strings"
)

// Each function here causes a situation of docs/troubleshooting.md, follows its section, and checks the result.

func situation(heading string) string { return section(manualPage("troubleshooting"), heading) }

// importKeys returns a command that stores n values of a size through the proxy.
func importKeys(prefix string, n, size int) string {
	line := fmt.Sprintf(`{"key":"%s&","value":"%s"}`, prefix, strings.Repeat("x", size))
	return fmt.Sprintf("seq %d | sed 's/.*/%s/' | weensydb import%s", n, line, viaProxy)
}

// toProxy sends its input as a memcached client would.
const toProxy = " | curl -sS telnet://127.0.0.1:11212"

// wantQuoted requires that the page quotes the whole line that a command prints, in a code span or a block.
func wantQuoted(s *site, machine, command string) {
	s.t.Helper()
	output := strings.ReplaceAll(s.output(machine, command), "weensydb: ", "")
	page := strings.NewReplacer("`", "\n", "weensydb: ", "").Replace(manualPage("troubleshooting"))
	if output == "" || compareSample(page, []string{output}) != nil {
		s.t.Fatalf("%s prints %q, which the page does not quote", command, output)
	}
}

func dataWasDeleted(s *site) {
	const log = "weensydb archive log /var/lib/weensydb-archive"
	s.run("app", importKeys("cart:", 500, 1), "500 items imported")
	s.run("app", importKeys("session:", 10, 1), "10 items imported")
	s.run("app", "weensydb delete --prefix cart:"+viaProxy, "DELETED 500")
	s.run("app", "weensydb set cart:7 newer"+viaProxy, "STORED")
	wantQuoted(s, "ops", "grep -h prefix=cart: $machine/../db*/weensydb.log")

	awaitArchive(s, "deleted")
	s.await("ops", log+" | grep -A 1 burst", "...burst of ...", "... --time ...")
	target := regexp.MustCompile(`--time \d\S+`)
	suggested := target.FindString(s.output("ops", log+" | grep -A 1 burst"))
	s.play(target.ReplaceAllString(situation("Data was deleted"), suggested))
	s.run("ops", "weensydb keys cart: | wc -l", "500")
	s.run("ops", "weensydb get cart:7", "newer")
}

func memoryIsFull(s *site) {
	for batch := range 10 { // each is far below the time limit of a command, even on a loaded machine
		fill := importKeys(fmt.Sprintf("thumb:%d-", batch), 300, 10000)
		s.run("app", fill+" >import.out 2>&1 || grep -q 'out of memory' import.out")
	}
	s.awaitCluster()
	const largeSet = `printf 'set order 0 0 1000000\r\n%01000000d\r\nquit\r\n' 0` + toProxy
	wantQuoted(s, "app", largeSet)
	before, after, _ := strings.Cut(situation("Memory is full"), "Apply the description.")
	s.play(before)
	s.install()
	s.await("ops", "weensydb stats quotas --each | grep -c 'prefix thumb:'", "6")
	s.wantDifference(`Keys use ..., but the quota of "thumb:" is 8MiB, so it refuses their writes.`)
	s.play(after)
	s.run("app", largeSet, "STORED")
	s.run("ops", "weensydb delete order", "DELETED...")
}

func valuesWereOverwritten(s *site) {
	set := func(first, last int, value string) {
		const command = `seq -f '{"key":"cart:%%g","value":"%s"}' %d %d | weensydb import` + viaProxy
		s.run("app", fmt.Sprintf(command, value, first, last), "... imported")
	}
	const carts = `weensydb export 2>/dev/null | jq -c '{key, value}' | grep cart: | sort`
	began := strings.TrimSpace(s.output("ops", "date +%FT%T.%3NZ"))
	set(80, 330, "good")
	set(90, 90, "repaired by its owner")
	s.run("ops", carts+" >wanted")
	s.run("ops", "weensydb set cart:gone 1 && weensydb delete cart:gone", "...")
	set(1, 87, "total=NaN")
	set(90, 90, "total=NaN")
	set(90, 90, "repaired by its owner")
	set(501, 501, "total=NaN")
	awaitArchive(s, "overwritten")

	s.play(strings.ReplaceAll(situation("Values were overwritten"), "2027-01-01T14:05:00Z", began))
	s.run("ops", "weensydb delete cart:501", "DELETED...")
	s.run("ops", carts+" | diff - wanted")
}

func jobIsPoisonous(s *site) {
	const take = "weensydb take orders --backoff 1ms" + viaProxy
	s.run("app", "weensydb send orders order-18"+viaProxy, "SENT...")
	for range 5 {
		s.run("app", "! "+take+" -- false")
	}
	s.await("ops", "weensydb peek orders", "... ready 5 ...")
	blocks := blocksOf(situation("Jobs pile up"))
	s.playBlocks(blocks[:1])
	s.run("app", "weensydb send orders order-19"+viaProxy, "SENT...")
	s.run("app", take+" --max-attempts 5 -- cat", "order-19")
	s.playBlocks(blocks[1:])
	s.run("app", take+" --max-attempts 5 -- cat", "order-18")
}

func lockIsStuck(s *site) {
	const lock = "weensydb lock nightly --holder app:1776" + viaProxy
	blocks := blocksOf(situation("A lock is stuck"))
	for _, remedy := range []func(){
		func() { s.run("app", "kill $holder") },
		func() { s.playBlocks(blocks[1:]) },
	} {
		s.run("app", lock+" -- sleep 600 >/dev/null 2>&1 & holder=$!")
		s.await("ops", "weensydb locks", "nightly ... 0")
		s.run("app", lock+" -- true & waiter=$!")
		s.await("ops", "weensydb locks", "nightly ... 1")
		s.playBlocks(blocks[:1])
		remedy()
		s.run("app", "wait $waiter")
	}
}

func requestsAreSlow(s *site) {
	const gets = "until [ -f client.stop ]; do yes 'get config:flags' | head -n 500; sleep 0.1; done; echo quit"
	s.withClient("incr", func() { // an idle node has no fsyncs to average
		s.run("app", "{ "+gets+"; }"+toProxy+" >/dev/null &")
		s.play(situation("Requests are slow"))
		s.run("app", "ss -tnp state established dport = :11212 | grep -q curl")
	})
	s.run("ops", "weensydb delete --prefix client:", "DELETED 20")
}

func backupsFail(s *site) {
	s.run("ops", "echo set a 1 | weensydb txn --prepare forgotten", "...")
	wantQuoted(s, "ops", "! weensydb backup failed.backup")
	s.run("ops", "weensydb abort forgotten", "OK")
	wantQuoted(s, "ops", "! weensydb backup failed.backup --tls-cert secrets/users/app.pem")
	s.play(situation("Backups fail"))
}

func diskDied(s *site) {
	oneNode, rest, _ := strings.Cut(situation("A disk died"), "### Two nodes")
	oneNode, _, _ = strings.Cut(oneNode, lostMachineHeading)
	twoNodes, allNodes, _ := strings.Cut(rest, "### All nodes")
	allNodes, _, _ = strings.Cut(allNodes, firstShardHeading)
	s.run("db5", "systemctl kill --signal KILL weensydb")
	s.play(oneNode)

	s.loseDisks("db5", "db6")
	s.play(twoNodes)
	s.startNodes("db5", "db6")
	s.awaitCluster()
	s.run("ops", "weensydb keys cart: | wc -l", "500")

	awaitArchive(s, "recovered")
	s.loseDisks("db4", "db5", "db6")
	blocks := blocksOf(allNodes)
	s.playBlocks(blocks[:1])
	s.startNodes("db4", "db5", "db6")
	s.playBlocks(blocks[1:])
	s.awaitCluster()
	s.run("ops", "weensydb keys cart: | wc -l", "500")
}

const firstShardHeading = "### All nodes of shard 0"

func firstShardDied(s *site) {
	s.run("app", "weensydb send orders order-20"+viaProxy, "SENT...")
	awaitArchive(s, "sent")
	s.loseDisks("db7", "db8", "db9") // the shard has moved to these
	_, procedure, _ := strings.Cut(situation("A disk died"), firstShardHeading)
	s.play(strings.NewReplacer("db1", "db7", "db2", "db8", "db3", "db9").Replace(procedure))
	s.awaitCluster()
	s.run("app", "weensydb keys cart:"+viaProxy+" | wc -l", "500")
	s.run("app", "weensydb lock nightly"+viaProxy+" -- weensydb recv orders"+viaProxy, "order-20")
	awaitArchive(s, "replaced")
}

// awaitArchive stores a new key, and waits until the archive can restore it.
func awaitArchive(s *site, key string) {
	s.t.Helper()
	s.run("ops", "weensydb set "+key+" 1", "STORED...")
	const restore = "weensydb archive restore /var/lib/weensydb-archive probe.backup --force --latest --prefix "
	s.await("ops", restore+key, "...", "probe.backup: 1 item ...", "...")
}
