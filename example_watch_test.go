package weensydb_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"weensydb"
)

// List, then watch: a change made during or after the listing is not missed.
func ExampleDB_Watch() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	db, err := weensydb.Open(weensydb.Config{Dir: dir, Memory: 64 << 20})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	if err := db.Set(ctx, "config/color", []byte("red")); err != nil {
		log.Fatal(err)
	}

	position, err := db.Position(ctx)
	if err != nil {
		log.Fatal(err)
	}
	for item, err := range db.All(ctx, "config/") {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s is %s\n", item.Key, item.Value)
	}
	for event, err := range db.Watch(ctx, "config/", weensydb.After(position)) {
		if err != nil {
			log.Fatal(err)
		}
		if len(event.Changes) == 0 {
			if err := db.Set(ctx, "config/color", []byte("blue")); err != nil {
				log.Fatal(err)
			}
			continue
		}
		item := event.Changes[0].Item
		fmt.Printf("%s is now %s\n", item.Key, item.Value)
		break
	}
	// Output:
	// config/color is red
	// config/color is now blue
}
