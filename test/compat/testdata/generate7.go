package main

import (
	"bufio"
	"fmt"
	"net"
	"strings"
)

func init() {
	version9 = func() {
		within("attempts", singleWithAttempts)
		within("format9", format9)
	}
}

// reserveJobs leaves two messages: one that was yielded, and one that is leased under the request ID "held".
func reserveJobs(mailbox string) {
	send("0", fmt.Sprintf("send %[1]s 4\r\nheld\r\nsend %[1]s 7\r\nyielded\r\n", mailbox))
	send("0", fmt.Sprintf("reserve %s 3600000 0 held\r\n", mailbox))
	conn := must(net.Dial("unix", "0.socket"))
	defer conn.Close()
	must(fmt.Fprintf(conn, "reserve %s 3600000 0 yielded\r\n", mailbox))
	reply := strings.Fields(must(bufio.NewReader(conn).ReadString('\n')))
	number, token := strings.TrimPrefix(reply[3], "#"), reply[4]
	send("0", fmt.Sprintf("yield %s %s %s 0\r\n", mailbox, number, token))
}

// attempts leaves the mailbox "saved" in a snapshot and in a backup, and "logged" only in the log.
func attempts() {
	reserveJobs("saved")
	send("0", "snapshot\r\n")
	command("backup", "backup", "--server=unix:0.socket")
	reserveJobs("logged")
}

func singleWithAttempts() {
	defer startSingle()()
	attempts()
}

func format9() {
	command("cluster", "init", "--dir=0", "--cluster", firstPeer, "--memory=16M", "--max-item-size=64K")
	defer startNode("0", firstPeer)()
	attempts()
}
