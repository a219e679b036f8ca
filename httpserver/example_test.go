package httpserver_test

import (
	"fmt"
	"log"
	"net/http"

	"weensydb"
	"weensydb/httpserver"
)

// A program serves the metrics and the console of its database. A real one would choose a fixed port.
func Example() {
	db, err := weensydb.Open(weensydb.Config{InMemory: true})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	server, err := httpserver.Start(db, httpserver.Config{Addr: "127.0.0.1:0", Console: true})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()

	for _, path := range []string{"/metrics", "/readyz", "/"} {
		response, err := http.Get("http://" + server.Addr() + path)
		if err != nil {
			log.Fatal(err)
		}
		response.Body.Close()
		fmt.Println(path, response.Status)
	}
	// Output:
	// /metrics 200 OK
	// /readyz 200 OK
	// / 200 OK
}
