// Generate writes the fixtures to the current directory and prints them as a
// zip archive. generate.sh builds it against a released commit.
package main

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"time"

	"weensydb/commit/transaction"
	"weensydb/peer"
)

var ctx = context.Background()

func main() {
	workload := strings.NewReplacer("\n", "\r\n", "LARGE", strings.Repeat("0123456789", 2000), "BINARY", "\x00\xff\r\n").
		Replace(string(must(os.ReadFile(os.Args[1]))))
	switch strings.Join(os.Args[2:], " ") {
	case "cluster":
		member("member", workload)
	case "receipts":
		receipts("log", false)
		receipts("snapshot", true)
	case "agree":
		agreement()
	default:
		version1(workload)
	}
	archive := zip.NewWriter(os.Stdout)
	check(archive.AddFS(os.DirFS(".")))
	check(archive.Close())
}

func version1(workload string) {
	database("clean", workload, os.Interrupt)
	database("killed", workload, os.Kill)
	database("killed-no-snapshot", strings.Replace(workload, "snapshot\r\n", "", 1), os.Kill)
	database("source", workload, os.Interrupt, "backup", "export")
	check(os.RemoveAll("source"))
	peerLog()
	managerLog()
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
	check(os.Setenv("WEENSYDB_CLUSTER_KEY", "../key"))
	check(exec.Command("weensydb", "cluster", "init", "--dir", dir, "--memory=16M", "--max-item-size=64K").Run())
	database(dir, workload, os.Kill)
}

// database sends the workload to a new server, runs the commands, each with its
// own name as the output file, and stops the server with the signal.
func database(dir, workload string, stop os.Signal, commands ...string) {
	server := exec.Command("weensydb", "serve", "--dir", dir, "--memory=16M", "--max-item-size=64K", "--weensy=", "--memcache=unix:socket")
	server.Stderr = os.Stderr
	check(server.Start())
	defer os.Remove("socket")
	defer server.Wait()
	defer server.Process.Signal(stop)
	conn, err := net.Dial("unix", "socket")
	for i := 0; err != nil && i < 300; i++ {
		time.Sleep(100 * time.Millisecond)
		conn, err = net.Dial("unix", "socket")
	}
	check(err)
	defer conn.Close()
	must(io.WriteString(conn, workload))
	must(io.Copy(os.Stderr, conn))
	for _, command := range commands {
		check(exec.Command("weensydb", command, command, "--server=unix:socket").Run())
	}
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

// peerLog restarts a peer several times and records its last fencing token.
func peerLog() {
	for range 5 {
		p := must(peer.Join(peer.Config{ID: "1", Peers: map[string]string{"1": "unix:socket"}, Dir: "peer", TTL: 500 * time.Millisecond}))
		grant := must(p.Mutex("a").Lock(ctx))
		check(os.WriteFile("peer-fence", fmt.Append(nil, grant.Fence()), 0o666))
		check(p.Close())
	}
}

// resource fails to commit the transactions whose IDs it contains.
type resource struct{ pending []string }

func (r *resource) Commit(_ context.Context, id string) error {
	if strings.Contains(strings.Join(r.pending, " "), id) {
		return errors.New("unavailable")
	}
	return nil
}

func (*resource) Abort(context.Context, string) error        { return nil }
func (*resource) Prepared(context.Context) ([]string, error) { return nil, nil }

// managerLog leaves two commit decisions undelivered: one in a snapshot and one
// in the log after it.
func managerLog() {
	r := &resource{}
	m := must(transaction.Open(transaction.Config{Dir: "manager", Resources: map[string]transaction.Resource{"east": r}}))
	for i := range 10 {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := m.Commit(ctx, transaction.Branch{Resource: "east", Prepare: func(_ context.Context, id string) error {
			if i == 0 || i == 9 {
				r.pending = append(r.pending, id)
			}
			return nil
		}})
		cancel()
		if !errors.Is(err, transaction.ErrPending) {
			check(err)
		}
	}
	check(m.Close())
	check(os.WriteFile("manager-pending", []byte(strings.Join(r.pending, "\n")), 0o666))
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
