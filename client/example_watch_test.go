package client_test

import (
	"context"
	"log"

	"weensydb/client"
)

// This program keeps a copy of the items under a prefix.
func ExampleClient_Watch() {
	ctx := context.Background()
	db, err := client.Open(client.Config{Addr: "127.0.0.1:11211"})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()

	config := map[string]string{}
	position, err := db.Position(ctx)
	if err != nil {
		log.Fatal(err)
	}
	for item, err := range db.All(ctx, "config/") {
		if err != nil {
			log.Fatal(err)
		}
		config[item.Key] = string(item.Value)
	}
	for event, err := range db.Watch(ctx, "config/", client.After(position)) {
		if err != nil {
			log.Fatal(err) // after client.ErrCompacted, start again with an empty copy
		}
		for _, change := range event.Changes {
			switch change.Kind {
			case client.Stored:
				config[change.Item.Key] = string(change.Item.Value)
			case client.Deleted:
				delete(config, change.Item.Key)
			case client.Flushed:
				clear(config)
			}
		}
		log.Printf("at position %d: %v", event.Position, config)
	}
}
