package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"weensydb/internal/base/stamp"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/storage/store"
)

func init() {
	version10 = func() {
		check(os.Setenv(clockVariable, "yes"))
		within("stamps", singleWithStamps)
		within("format10", format10)
		within("moved-stamps", movedStamps)
		within("closed", closedCluster)
		within("revoked", revokedCertificates)
		within("protection", protection) // last, because it sets variables
	}
}

// stampedWrites are a success, a failed condition and a transaction. NAME begins each key. A second execution of
// any of them would have another reply.
var stampedWrites = []struct {
	before, write string
	replyLines    int
}{
	{"", "incr NAME-counter 1\r\n", 1},
	{"", "add NAME-taken 0 0 1\r\nx\r\n", 1},
	{"begin\r\nincr NAME-counter 10\r\nincr NAME-other 1\r\n", "commit\r\n", 6},
}

// sendStamped executes stampedWrites, and a send with the request ID NAME. The file NAME.calls gets a transcript of
// their later copies, with the first replies. The file "time" gets the time in Unix milliseconds.
func sendStamped(name string) {
	named := strings.NewReplacer("NAME", name).Replace
	for _, key := range []string{"counter", "taken", "other"} {
		send("0", named("set NAME-"+key+" 0 0 1\r\n0\r\n"))
	}
	conn := must(net.Dial("unix", "0.socket"))
	defer conn.Close()
	replies := bufio.NewReader(conn)
	must(io.WriteString(conn, "protocol stamps\r\n"))
	var clock int64
	must(fmt.Sscanf(must(replies.ReadString('\n')), "IDENTITY %x %x", new(uint64), &clock))
	session := uint64(time.Now().UnixNano())

	transcript := "> protocol stamps\nIDENTITY ...\n"
	for i, w := range stampedWrites {
		s := stamp.Stamp{Session: session, Deadline: clock + 600_000, Life: 600, Batch: 1, Index: uint32(i)}
		request := func(mode stamp.Mode) string {
			s.Mode = mode
			return named(w.before) + string(s.Append(nil)) + named(w.write)
		}
		must(io.WriteString(conn, request(stamp.First)))
		for line := range strings.Lines(request(stamp.Resent)) {
			transcript += "> " + line
		}
		for range w.replyLines {
			transcript += must(replies.ReadString('\n'))
		}
	}
	check(os.WriteFile(name+".calls", []byte(strings.ReplaceAll(transcript, "\r", "")), 0o666))
	check(os.WriteFile("time", fmt.Append(nil, time.Now().UnixMilli()), 0o666))
	send("0", named("delete NAME-taken\r\nsend NAME 5 NAME\r\nfirst\r\n"))
}

// stamps leaves the notes of "saved" in a snapshot, and those of "logged" only in the log, which ends with a Retime.
// The backup has the items of "saved".
func stamps() {
	sendStamped("saved")
	send("0", "set touched 0 2147480000 1\r\nt\r\nsnapshot\r\n")
	command("backup", "backup", "--server=unix:0.socket")
	sendStamped("logged")
	send("0", "touch touched 2147483000\r\n")
}

// singleWithStamps writes a single node with version 6 of the control file and the snapshot, and with the place of
// an archiver. Its archive has all writes between two bases, and "state" is the archiver's state directory.
// The file "export" has the items and messages.
func singleWithStamps() {
	check(os.Setenv("XDG_STATE_HOME", must(filepath.Abs("state"))))
	stop := startSingle("--retain-log=1M")
	archiveUntilBase()
	for _, err := os.Stat("0/archiver"); err != nil; _, err = os.Stat("0/archiver") {
		time.Sleep(100 * time.Millisecond)
	}
	stamps()
	check(os.CopyFS("copy", os.DirFS("0"))) // A base or an export would move all notes to a snapshot.
	archiveUntilBase()
	check(os.WriteFile("export", []byte(command("export", "-", "--server=unix:0.socket")), 0o666))
	stop()
	check(os.RemoveAll("0"))
	check(os.Rename("copy", "0"))
}

func initMember() {
	command("cluster", "init", "--dir=0", "--cluster", firstPeer, "--memory=16M", "--max-item-size=64K")
}

// format10 writes a member with version 6 of the snapshot.
func format10() {
	initMember()
	defer startNode("0", firstPeer)()
	stamps()
}

// movedStamps writes two shards. The second has received notes with its slots.
func movedStamps() {
	initMember()
	defer startNode("0", firstPeer)()
	command("cluster", "shard", "enable", "--cluster", firstPeer)
	sendStamped("saved")
	sendStamped("logged")
	defer startNode("1", secondPeer, "--join", firstPeer, "--shard=1")()
	for !strings.Contains(command("cluster", "status", "--cluster", firstPeer, "--wait=1"), "2 shards, balanced") {
		time.Sleep(100 * time.Millisecond)
	}
}

// closedCluster writes a member that a failed restore has left closed to clients.
func closedCluster() {
	initMember()
	defer startNode("0", firstPeer)()
	command("cluster", "shard", "enable", "--cluster", firstPeer)
	backup := &admin.Backup{Read: func(func(uint64, *store.Record) error) error { return io.ErrUnexpectedEOF }}
	result, err := admin.Restore(ctx, backup, admin.RestoreOptions{
		Client:  admin.Client{Addr: firstPeer, Key: must(transport.LoadKey("../cluster.key"))},
		Timeout: time.Minute,
		Explain: func(_ context.Context, _ string, err error) error { return err },
	})
	if err == nil || !result.Closed {
		panic(fmt.Sprintf("the restore has ended with %+v and %v", result, err))
	}
}

// revokedCertificates writes a description whose application "shop" has been removed and added again, and whose
// application "blog" has changed to a password. The directory "old" has their certificates from before.
func revokedCertificates() {
	generate := func(apps string) {
		const cluster = "shards = [['db1', 'db2', 'db3']]\nmemory = '4G'\nadmin = 'ops'\n[apps]\n"
		check(os.WriteFile("cluster.toml", []byte(cluster+apps), 0o666))
		command("setup", "generate", ".")
	}
	const shop = "shop = {prefix = 'shop:', machines = ['app']}\n"
	const blog = "blog = {prefix = 'blog:', machines = ['app'], port = 11213, password = true}\n"
	generate(shop + strings.Replace(blog, "true", "false", 1))
	check(os.CopyFS("old", os.DirFS("secrets/users")))
	generate(blog)
	generate(shop + blog)
}

// protection writes two members that have run with an auth file. "cluster unprotect" has run on the one in "waived".
func protection() {
	add := exec.Command("weensydb", "user", "add", "alice", "--auth-file=users", "--rights=read,write,admin")
	add.Stdin = strings.NewReader("secret\n")
	check(add.Run())
	check(os.Setenv("WEENSYDB_USER", "alice"))
	check(os.Setenv("WEENSYDB_PASSWORD", "secret"))
	for _, dir := range []string{"protected", "waived"} {
		initMember()
		stop := startNode("0", firstPeer, "--auth-file=users")
		send("0", "auth alice secret\r\nset guarded 0 0 1\r\ng\r\n")
		time.Sleep(5 * time.Second) // No command shows when the leader has recorded the protection.
		if dir == "waived" {
			command("cluster", "unprotect", "--cluster", firstPeer)
		}
		stop()
		check(os.Rename("0", dir))
	}
}
