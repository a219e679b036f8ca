package client_test

import (
	"context"
	"fmt"
	"log"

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
