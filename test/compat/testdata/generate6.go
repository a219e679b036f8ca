package main

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
)

func init() {
	version8 = func() {
		within("delays", singleWithDelays)
		within("format8", format8)
		within("restored", restoredCluster)
		within("setup", bundles)
	}
}

const thirdPeer = "127.0.0.1:3"

// delay is about 31 years in milliseconds, so that it does not end in any test.
const delay = "1000000000000"

// sendJobs leaves three messages: one released with a delay, one sent with a delay, and one that is ready.
func sendJobs(mailbox string) {
	const transaction = "begin\r\nsend %[1]s 8\r\ndeferred\r\nafter %[2]s\r\nsend %[1]s 7\r\ndelayed\r\n" +
		"send %[1]s 5\r\nready\r\ncommit\r\n"
	send("0", fmt.Sprintf(transaction, mailbox, delay))
	conn := must(net.Dial("unix", "0.socket"))
	defer conn.Close()
	must(fmt.Fprintf(conn, "claim %s 3600000\r\n", mailbox))
	reply := strings.Fields(must(bufio.NewReader(conn).ReadString('\n')))
	number, token := strings.TrimPrefix(reply[3], "#"), reply[4]
	send("0", fmt.Sprintf("release %s %s %s %s\r\n", mailbox, number, token, delay))
}

// delays leaves the mailbox "saved" in a snapshot and in a backup, and "logged" only in the log.
func delays() {
	sendJobs("saved")
	send("0", "snapshot\r\n")
	command("backup", "backup", "--server=unix:0.socket")
	sendJobs("logged")
}

// singleWithDelays writes a single node with version 4 of the control file, the snapshot and the backup.
func singleWithDelays() {
	defer startSingle()()
	delays()
}

// format8 writes a member with version 5 of the snapshot.
func format8() {
	command("cluster", "init", "--dir=0", "--cluster", firstPeer, "--memory=16M", "--max-item-size=64K")
	defer startNode("0", firstPeer)()
	delays()
}

// restoredCluster writes three members that were founded in the restoring state, and have left it.
func restoredCluster() {
	peers := []string{firstPeer, secondPeer, thirdPeer}
	for i, peer := range peers {
		socket := fmt.Sprint(i, ".socket")
		server := exec.Command("weensydb", "serve", "--dir", fmt.Sprint(i), "--memory=16M", "--max-item-size=64K",
			"--cluster", peer, "--join", strings.Join(peers, ","), "--weensy=", "--http=", "--memcache=unix:"+socket)
		server.Stderr = os.Stderr
		check(server.Start())
		defer os.Remove(socket)
		defer server.Wait()
		defer server.Process.Kill()
	}
	command("cluster", "create", "--cluster", firstPeer, "--restore=../delays/backup")
	sendJobs("logged")
}

// bundles writes a description, its secrets, and the bundles of every role.
func bundles() {
	const description = `shards = [["db1", "db2", "db3"]]
memory = "4G"
admin = "ops"
[apps]
shop = {prefix = "shop:", quota = "1G", machines = ["app"]}
`
	check(os.WriteFile("cluster.toml", []byte(description), 0o666))
	command("setup", "generate", ".")
}
