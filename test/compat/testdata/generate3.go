package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"weensydb"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
)

func init() {
	version4 = func(workload string) {
		check(os.Setenv("WEENSYDB_CLUSTER_KEY", "../cluster.key"))
		within("routed", func() { routed(workload) })
		within("shards", func() { shards(workload) })
		within("cache", cache)
	}
}

// The peer addresses are stored, and a node that a test has moved still dials them. No other test
// can be listening on these ports, but binding them needs root.
const firstPeer, secondPeer = "127.0.0.1:1", "127.0.0.1:2"

// once leaves the receipt of a transaction, and removes the items that a second execution would add.
const once = "begin\r\nadd deleted 0 0 1\r\no\r\nadd flushed 0 0 1\r\no\r\ncommit_once once\r\ndelete deleted\r\ndelete flushed\r\n"

// The open transactions of the workload, which keep slots from moving and make a backup of shards fail.
const prepare = "begin\r\nfence held 1\r\nack jobs 6 11\r\nset pending 0 0 3\r\nnew\r\nprepare open-1\r\n" +
	"begin\r\nset discarded 0 0 1\r\nx\r\nprepare open-2\r\n"

// routed writes a member in format 3, which no command creates. The workload arrives through a
// learner, so the entries have notes about its channel.
func routed(workload string) {
	must(storage.Init(storage.Options{Dir: "0", Memory: 16 << 20, MaxItemSize: 64 << 10, Version: 3}, firstPeer))
	defer startNode("0", firstPeer)()
	stop := startNode("1", secondPeer, "--join", firstPeer)
	learner := cluster.Admin{Addr: secondPeer, Key: must(transport.LoadKey("../cluster.key"))}
	isReady := func(n cluster.NodeStatus) bool { return n.ID == 2 && n.Ready }
	for !slices.ContainsFunc(must(learner.Status(ctx)).Nodes, isReady) { // until then, it relays connections
		time.Sleep(100 * time.Millisecond)
	}
	send("1", workload)
	send("1", once)
	stop()
	check(os.RemoveAll("1"))
}

// shards writes two shards of one node each, and their backup. The first catalog is in a snapshot.
// The logs have a move, and a committed and a prepared transaction across the shards.
func shards(workload string) {
	command("cluster", "init", "--dir=0", "--cluster", firstPeer, "--memory=16M", "--max-item-size=64K")
	defer startNode("0", firstPeer)()
	send("0", strings.ReplaceAll(workload, "prepare open-", "prepare early-"))
	send("0", "abort early-1\r\nabort early-2\r\n")
	command("cluster", "shard", "enable", "--cluster", firstPeer)
	send("0", "snapshot\r\n")
	defer startNode("1", secondPeer, "--join", firstPeer, "--shard=1")()
	for !strings.Contains(command("cluster", "status", "--cluster", firstPeer, "--wait=1"), "2 shards, balanced") {
		time.Sleep(100 * time.Millisecond)
	}
	send("0", once)
	command("backup", "backup", "--server=unix:0.socket")
	check(os.WriteFile("prepare", []byte(prepare), 0o666))
	send("1", prepare)
	send("1", "begin\r\nset deleted 0 0 1\r\n1\r\nset flushed 0 0 1\r\n0\r\nprepare across\r\n") // the values are the shards
}

// startNode starts a member, and returns the function that kills it.
func startNode(dir, peer string, flags ...string) (kill func()) {
	args := []string{"serve", "--dir", dir, "--cluster", peer, "--memory=16M", "--max-item-size=64K", "--weensy=", "--memcache=unix:" + dir + ".socket"}
	server := exec.Command("weensydb", append(args, flags...)...)
	server.Stderr = os.Stderr
	check(server.Start())
	for exec.Command("weensydb", "keys", "--server=unix:"+dir+".socket").Run() != nil {
		time.Sleep(100 * time.Millisecond)
	}
	return func() {
		check(server.Process.Kill())
		server.Wait()
		check(os.Remove(dir + ".socket"))
	}
}

func send(dir, requests string) {
	conn := must(net.Dial("unix", dir+".socket"))
	defer conn.Close()
	must(io.WriteString(conn, strings.TrimSuffix(requests, "quit\r\n")+"quit\r\n"))
	must(io.Copy(os.Stderr, conn))
}

func command(args ...string) (output string) {
	cmd := exec.Command("weensydb", args...)
	cmd.Stderr = os.Stderr
	return string(must(cmd.Output()))
}

// cache saves a cache with more values than its memory holds.
func cache() {
	db := must(weensydb.Open(weensydb.Config{
		Cache: true, Memory: weensydb.MinMemory, CacheFile: "items", Now: func() time.Time { return time.Unix(1_800_000_000, 0) },
		SSD: weensydb.SSDConfig{Files: []weensydb.SSDFile{{Path: "values", Size: 8 << 20}}, Timeout: time.Minute},
	}))
	for i := range 200 {
		value := bytes.Repeat([]byte{byte(i)}, i+i%2*120_000)
		check(db.Set(ctx, fmt.Sprint(i), value, weensydb.Flags(uint32(i)), weensydb.TTL(time.Hour)))
	}
	check(db.Close())
}
