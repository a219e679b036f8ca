package weensydb_test

import (
	"context"
	"fmt"
	"log"

	"weensydb"
)

// A list is a prefix, and each element has a key that ends with what it is sorted by. Numbers need a fixed width. To
// continue, pass the last key of a page as a bound. That works at any later time, and on any node.
func ExampleDB_List() {
	ctx := context.Background()
	db, err := weensydb.Open(weensydb.Config{InMemory: true})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	for n := 8; n <= 12; n++ {
		if err := db.Set(ctx, fmt.Sprintf("user:ann:post:%010d", n), fmt.Append(nil, "post ", n)); err != nil {
			log.Fatal(err)
		}
	}

	page := weensydb.Range{Prefix: "user:ann:post:", Reverse: true, Limit: 2} // the newest first
	for {
		var posts []string
		for item, err := range db.List(ctx, page) {
			if err != nil {
				log.Fatal(err)
			}
			posts = append(posts, string(item.Value))
			page.Before = item.Key
		}
		fmt.Println(posts)
		if len(posts) < page.Limit {
			break
		}
	}
	// Output:
	// [post 12 post 11]
	// [post 10 post 9]
	// [post 8]
}
