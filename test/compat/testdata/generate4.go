package main

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"time"

	"weensydb"
	"weensydb/internal/cluster/storage"
)

func init() {
	version6 = func(workload string) {
		within("leases", func() { leases(workload) })
		within("evicting", evicting)
		within("two-ssds", twoSSDs)
	}
}

// leases writes a member in format 5, which no command creates.
func leases(workload string) {
	must(storage.Init(storage.Options{Dir: "0", Memory: 16 << 20, MaxItemSize: 64 << 10, Version: 5}, firstPeer))
	defer startNode("0", firstPeer, "--lease-reads")()
	send("0", workload)
	send("0", once)
}

// evicting writes a member whose first snapshot has the policy "any". Its log has a change to "expiring",
// and the evictions of a flood. The file "keys" lists the items that are left.
func evicting() {
	command("cluster", "init", "--dir=0", "--cluster", firstPeer, "--memory=16M", "--max-item-size=64K", "--evict=any")
	defer startNode("0", firstPeer, "--lease-reads")()
	command("cluster", "evict", "expiring", "--cluster", firstPeer)
	send("0", "set permanent 0 0 1\r\np\r\n")
	for i := range 250 {
		send("0", fmt.Sprintf("set flood%d 0 2000000000 60000\r\n%s\r\n", i, strings.Repeat("f", 60000)))
	}
	check(os.WriteFile("keys", []byte(command("keys", "--server=unix:0.socket")), 0o666))
}

// twoSSDs is cache with two SSD files of different sizes.
func twoSSDs() {
	files := []weensydb.SSDFile{{Path: "first", Size: 8 << 20}, {Path: "second", Size: 12 << 20}}
	db := must(weensydb.Open(weensydb.Config{
		Cache: true, Memory: weensydb.MinMemory, CacheFile: "items", Now: func() time.Time { return time.Unix(1_800_000_000, 0) },
		SSD: weensydb.SSDConfig{Files: files, Timeout: time.Minute},
	}))
	for i := range 200 {
		value := bytes.Repeat([]byte{byte(i)}, i+i%2*120_000)
		check(db.Set(ctx, fmt.Sprint(i), value, weensydb.Flags(uint32(i)), weensydb.TTL(time.Hour)))
	}
	check(db.Close())
}
