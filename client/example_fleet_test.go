package client_test

import (
	"context"
	"fmt"
	"log"

	"weensydb"
	"weensydb/client"
)

func ExampleOpenFleet() {
	ctx := context.Background()
	fleet, err := client.OpenFleet(client.Config{Addr: "cache1:11211,cache2:11211,cache3:11211"})
	if err != nil {
		log.Fatal(err)
	}
	defer fleet.Close()
	items, err := fleet.GetMulti(ctx, "user:1", "user:2", "user:3")
	fmt.Println(len(items), err)
}

func ExampleFleet_SetServers() {
	// For a Kubernetes headless Service, "dns+cache.default.svc.cluster.local:11211" keeps the list up to date.
	var addrs []string
	for range 2 {
		server, err := weensydb.Open(weensydb.Config{Cache: true, Memcache: []string{"127.0.0.1:0"}})
		if err != nil {
			log.Fatal(err)
		}
		defer server.Close()
		addrs = append(addrs, server.MemcacheAddr())
	}
	fleet, err := client.OpenFleet(client.Config{Addr: addrs[0]})
	if err != nil {
		log.Fatal(err)
	}
	defer fleet.Close()
	err = fleet.SetServers(context.Background(), addrs)
	fmt.Println(len(fleet.Servers()), err)
	// Output: 2 <nil>
}
