//go:build integration

package repository

import (
	"fmt"
	"regexp"
	"strings"

	"weensydb/internal/testutil"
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
	s.apply()
	s.await("ops", "weensydb stats quotas --each | grep -c 'prefix thumb:'", "6")
	s.play(after)
	s.run("app", largeSet, "STORED")
	s.run("ops", "weensydb delete order", "DELETED...")
}

func keyIsHot(s *site) {
	s.run("app", `{ yes 'get config:flags' | head -n 5000; echo quit; }`+toProxy+" | uniq", "END")
	s.play(situation("A key is hot"))
}

func requestsAreSlow(s *site) {
	// A prepared transaction delays a set. The page shows a forwarded request as a node's newest entry,
	// so this repeats until the proxy has chosen such a node, and no other request was slow meanwhile.
	blocks := blocksOf(situation("Requests are slow"))
	slowLog := consoleSteps(blocks[0].lines[1:])[0]
	const set = `bash -c 'exec 3<>/dev/tcp/127.0.0.1/11212; printf "set session:1 0 0 1\r\nb\r\n" >&3; head -n 1 <&3'`
	attempt := 0
	testutil.Retry(s.t, func() error {
		attempt++
		name := fmt.Sprint("delay", attempt)
		s.run("ops", "echo set session:1 a | weensydb txn --prepare "+name, "...")
		s.run("app", set+" >reply & sleep 0.1")
		s.run("ops", "weensydb abort "+name, "OK")
		s.run("app", "wait $! && cat reply", "STORED")
		return compareSample(s.output("ops", slowLog.command), slowLog.output)
	})

	// An idle node has no fsyncs to average, so the page's pause also writes to both shards.
	const writes = "for i in 1 2 3; do seq -f 'set session:%g c' 30 | weensydb txn >/dev/null; command sleep 0.5; done"
	s.run("ops", "sleep() { "+writes+"; }")
	s.playBlocks(blocks[1:])
	s.run("ops", "unset -f sleep")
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
	twoNodes, allNodes, _ := strings.Cut(rest, "### All nodes")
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

// awaitArchive stores a new key, and waits until the archive can restore it.
func awaitArchive(s *site, key string) {
	s.t.Helper()
	s.run("ops", "weensydb set "+key+" 1", "STORED...")
	const restore = "weensydb archive restore /var/lib/weensydb-archive probe.backup --force --latest --prefix "
	s.await("ops", restore+key, "...", "probe.backup: 1 item ...", "...")
}

func clusterMoves(s *site) {
	join, remove, _ := strings.Cut(situation("The cluster moves to new machines"), "**3.")
	blocks := blocksOf(join)
	s.playBlocks(blocks[:1])
	s.apply()
	s.playBlocks(blocks[1:])
	s.run("ops", `sed -i 's/"db[123].example.com", //g' cluster.toml`)
	s.apply()
	s.play(remove)
	awaitArchive(s, "moved")
	s.awaitCluster()
	s.run("app", "weensydb keys cart:"+viaProxy+" | wc -l", "500")
}
