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
	"os"
	"os/exec"
	"strings"
	"time"

	"weensydb/commit/transaction"
	"weensydb/peer"
)

var ctx = context.Background()

// These are set by generate2.go to generate8.go, which earlier releases cannot compile.
var (
	version2, version4, version6, version7 func(workload string)
	version8, version9, version10          func()
)

func main() {
	workload := strings.NewReplacer("\n", "\r\n", "LARGE", strings.Repeat("0123456789", 2000), "BINARY", "\x00\xff\r\n").
		Replace(string(must(os.ReadFile(os.Args[1]))))
	version1(workload)
	if version2 != nil {
		version2(workload)
	}
	if version4 != nil {
		version4(workload)
	}
	if version6 != nil {
		version6(workload)
	}
	if version7 != nil {
		version7(workload)
	}
	if version8 != nil {
		version8()
	}
	if version9 != nil {
		version9()
	}
	if version10 != nil {
		version10()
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
