package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"time"

	"weensydb"
	"weensydb/dsm"
	"weensydb/internal/cluster/transport"
	"weensydb/peer"
)

func init() {
	version2 = func(workload string) {
		within("receipts", func() {
			receipts("log", false)
			receipts("snapshot", true)
		})
		within("agree", agreement)
		within("elections", elections)
		region()
		member("member", workload) // last, because it sets variables
	}
}

func within(dir string, f func()) {
	check(os.Mkdir(dir, 0o777))
	check(os.Chdir(dir))
	f()
	check(os.Chdir(".."))
}

// elections lets a peer of each algorithm that elects a leader win twice, and records its last fencing token.
func elections() {
	for _, algorithm := range []peer.Algorithm{peer.Bully, peer.Coordinator, peer.TokenRing} {
		for range 2 {
			p := must(peer.Join(peer.Config{ID: "1", Peers: map[string]string{"1": "unix:socket"}, Algorithm: algorithm, Dir: string(algorithm), TTL: 200 * time.Millisecond}))
			check(os.WriteFile(string(algorithm)+"-fence", fmt.Append(nil, must(p.Elect(ctx)).Fence()), 0o666))
			check(p.Close())
		}
	}
}

// region stores shared memory with a text across two pages.
func region() {
	db := must(weensydb.Open(weensydb.Config{Dir: "dsm", Memory: 16 << 20, MaxItemSize: 64 << 10}))
	check(dsm.Create(ctx, db, "region", 400000))
	r := must(dsm.Attach(ctx, db, "region", dsm.ReadWrite))
	must(r.WriteAt([]byte("shared memory"), 17*dsm.PageSize-6))
	check(r.Detach())
	check(db.Close())
}

// agreement lets four peers decide ten proposals of peer 2, each in a request of its own.
func agreement() {
	check(exec.Command("weensydb", "peer", "keygen", "--peers", "1=unix:1.sock,2=unix:2.sock,3=unix:3.sock,4=unix:4.sock").Run())
	for n := 1; n <= 10; n++ {
		var peers []*exec.Cmd
		for _, id := range []string{"1", "2", "3", "4"} {
			cmd := exec.Command("weensydb", "peer", "agree", "--key", id+".key", "--count", fmt.Sprint(n), "--timeout", "500ms")
			if id == "2" {
				cmd.Stdin = strings.NewReader(fmt.Sprintln("proposal", n))
			}
			check(cmd.Start())
			peers = append(peers, cmd)
		}
		for _, cmd := range peers {
			check(cmd.Wait())
		}
	}
}

// member sends the workload to a new cluster of one node, and kills it.
func member(dir, workload string) {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	check(l.Close())
	check(os.Setenv("WEENSYDB_CLUSTER", l.Addr().String()))
	check(os.Setenv("WEENSYDB_CLUSTER_KEY", "cluster.key"))
	check(exec.Command("weensydb", "cluster", "init", "--dir", dir, "--memory=16M", "--max-item-size=64K").Run())
	database(dir, workload, os.Kill)
	check(os.WriteFile("cluster.fingerprint", []byte(must(transport.LoadKey("cluster.key")).Fingerprints()[0]), 0o666))
}

// calls has a method and its request on each line. Bytes are in base64: "aw==" is the key "k".
const calls = `KVService/Put {"requestId":"put","key":"aw==","value":"NDA=","flags":7,"expireTime":"2200-01-01T00:00:00Z","ifExists":false}
KVService/Put {"requestId":"refused","key":"aw==","ttl":"3600s","ifCas":999}
KVService/Increment {"requestId":"increment","key":"aw==","delta":-2,"initial":0}
KVService/Touch {"requestId":"touch","key":"aw=="}
TransactionService/Execute {"requestId":"grüße","operations":[{"get":{"key":"aw=="}},{"increment":{"key":"aw==","delta":4}},{"put":{"key":"bA==","value":"AP8NCg=="}}]}
KVService/Delete {"requestId":"delete","key":"aw=="}
LockService/Lock {"requestId":"lock","names":["a","b"],"ttl":"3600s","wait":"1s"}
MailboxService/Send {"requestId":"send 1","mailbox":"box","body":"LARGE"}
MailboxService/Send {"requestId":"send 2","mailbox":"box","body":"bQ=="}
MailboxService/Receive {"requestId":"receive","mailbox":"box"}
MailboxService/Take {"requestId":"take","mailbox":"box","ttl":"3600s"}`

// receipts makes the calls as a user, records each with its reply in DIR.calls, and kills the server.
func receipts(dir string, snapshot bool) {
	add := exec.Command("weensydb", "user", "add", "alice", "--auth-file=users", "--rights=read,write,admin")
	add.Stdin = strings.NewReader("secret\n")
	check(add.Run())
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	check(l.Close())
	server := exec.Command("weensydb", "serve", "--dir", dir, "--memory=16M", "--max-item-size=64K", "--weensy=", "--memcache=unix:socket",
		"--auth-file=users", "--http", l.Addr().String())
	server.Stderr = os.Stderr
	check(server.Start())
	defer os.Remove("socket")
	defer server.Wait()
	defer server.Process.Kill()
	url := "http://alice:secret@" + l.Addr().String()
	for range 300 {
		if r, err := http.Get(url + "/readyz"); err == nil && r.StatusCode == http.StatusOK {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	var record []byte
	for call := range strings.SplitSeq(strings.Replace(calls, "LARGE", strings.Repeat("MDEy", 1000), 1), "\n") {
		method, request, _ := strings.Cut(call, " ")
		reply := must(http.Post(url+"/weensydb.v1."+method, "application/json", strings.NewReader(request)))
		record = fmt.Appendf(record, "%s\t%s\t%s\n", method, request, must(io.ReadAll(reply.Body)))
	}
	check(os.WriteFile(dir+".calls", record, 0o666))
	if snapshot {
		conn := must(net.Dial("unix", "socket"))
		must(io.WriteString(conn, "auth alice secret\r\nsnapshot\r\nquit\r\n"))
		must(io.Copy(os.Stderr, conn))
	}
}
