package weensydb_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"weensydb"
)

func ExampleFetch() {
	ctx := context.Background()
	db, err := weensydb.Open(weensydb.Config{Cache: true})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()

	type User struct{ Name string }
	queryUser := func(_ context.Context, id int) (User, error) {
		fmt.Println("loading", id)
		return User{"alice"}, nil
	}
	for range 2 {
		user, err := weensydb.Fetch(ctx, db, "user:42", time.Hour, func(ctx context.Context) (User, error) {
			return queryUser(ctx, 42)
		})
		fmt.Println(user.Name, err)
	}
	// Output:
	// loading 42
	// alice <nil>
	// alice <nil>
}
