package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"filippo.io/age"
)

func init() {
	version7 = func(workload string) {
		within("touches", func() { shortTouches(workload) })
		within("format7", func() { format7(workload) })
		within("archived", func() { archived(workload) })
		within("archived-shards", func() { archivedShards(workload) })
		within("quotas", quotas)
	}
}

// withRetime has the same result as the workload, but only if its last record, a Retime, is applied.
func withRetime(workload string) string {
	return strings.NewReplacer(
		"set expiring 0 2147483000", "set expiring 0 2147480000",
		"quit\r\n", "touch expiring 2147483000\r\n",
	).Replace(workload)
}

// startSingle is startNode for a single node. It overrides the variables that member has set.
func startSingle(flags ...string) (kill func()) {
	return startNode("0", "", append(flags, "--cluster-key=")...)
}

// shortTouches writes a single node with version 3 of the control file, and the time of its last backup.
func shortTouches(workload string) {
	defer startSingle("--short-touches")()
	command("backup", "backup", "--server=unix:0.socket")
	check(os.Remove("backup"))
	send("0", withRetime(workload))
}

// format7 writes a member with a memory limit, the time of its last backup, an extended lease and a Retime.
func format7(workload string) {
	command("cluster", "init", "--dir=0", "--cluster", firstPeer, "--memory=32M", "--max-item-size=64K")
	defer startNode("0", firstPeer, "--memory=32M", "--short-touches")()
	command("backup", "backup", "--server=unix:0.socket")
	check(os.Remove("backup"))
	send("0", withRetime(workload))
	send("0", once)
	send("0", "lease jobs 5 10 7200000\r\ncache_memlimit 20\r\n")
}

// archived writes the archive of a single node. The workload is between two bases.
func archived(workload string) {
	defer os.RemoveAll("0")
	defer startSingle("--short-touches", "--retain-log=1M")()
	archiveUntilBase()
	send("0", withRetime(workload))
	archiveUntilBase()
}

// archivedShards writes an encrypted archive of two shards. The workload and a transaction across the shards
// are between two bases. The file "key" has the private key.
func archivedShards(workload string) {
	identity := must(age.GenerateX25519Identity())
	check(os.WriteFile("key", fmt.Appendln(nil, identity), 0o666))
	recipient := fmt.Sprint("--recipient=", identity.Recipient())
	defer os.RemoveAll("0")
	defer os.RemoveAll("1")
	command("cluster", "init", "--dir=0", "--cluster", firstPeer, "--memory=16M", "--max-item-size=64K")
	defer startNode("0", firstPeer, "--retain-log=1M")()
	command("cluster", "shard", "enable", "--cluster", firstPeer)
	defer startNode("1", secondPeer, "--join", firstPeer, "--shard=1", "--retain-log=1M")()
	for !strings.Contains(command("cluster", "status", "--cluster", firstPeer, "--wait=1"), "2 shards, balanced") {
		time.Sleep(100 * time.Millisecond)
	}
	archiveUntilBase(recipient)
	send("0", workload)
	send("0", "abort open-1\r\nabort open-2\r\n")
	send("0", "begin\r\nset deleted 0 0 1\r\n1\r\nset flushed 0 0 1\r\n0\r\ncommit\r\n") // the values are the shards
	archiveUntilBase(recipient)
	check(os.WriteFile("export", []byte(command("export", "-", "--server=unix:0.socket")), 0o666))
}

// archiveUntilBase runs an archiver until it has added a base to the directory "archive".
func archiveUntilBase(flags ...string) {
	time.Sleep(5 * time.Second) // an idle archiver of 0.7.0 notices only minutes later that a base has become due
	args := []string{"archive", "run", "archive", "--server=unix:0.socket", "--base-every=5s"}
	archiver := exec.Command("weensydb", append(args, flags...)...)
	log := must(archiver.StderrPipe())
	check(archiver.Start())
	for lines := bufio.NewScanner(log); !strings.Contains(lines.Text(), "stored a base"); {
		if !lines.Scan() {
			panic("the archiver has exited")
		}
		fmt.Fprintln(os.Stderr, lines.Text())
	}
	check(archiver.Process.Signal(os.Interrupt))
	must(io.Copy(os.Stderr, log))
	check(archiver.Wait())
}

// quotas writes a quota file with each kind of line, and the quotas that the release reads from it.
func quotas() {
	const file = "# a comment\nshop:      2MiB   # another\n\n\"my app/\"  1.5M\n\"\\xff\" 0\n*  4096K\n"
	check(os.WriteFile("file", []byte(file), 0o666))
	defer os.RemoveAll("0")
	defer startSingle("--quota-file=file")()
	check(os.WriteFile("stats", []byte(command("stats", "quotas", "--server=unix:0.socket")), 0o666))
}
