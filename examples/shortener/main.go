// Shortener is a link shortener. It shows how to keep a name unique, page through a list, and commit a job
// together with its data. links.go has all the code that uses the database.
//
//	go run ./examples/shortener -dir links-data    # or -server db1:11211,db2:11211,db3:11211
//	curl -d name=go -d url=https://go.dev/doc localhost:8080/users/ann/links
//	curl -i localhost:8080/go
//	curl localhost:8080/users/ann/links            # add ?before=NEXT for the next page
//	curl localhost:8080/sites/go.dev
//	curl -X DELETE localhost:8080/users/ann/links
//
// It does not authenticate its users, so it listens on loopback by default.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"weensydb"
	"weensydb/client"
)

func main() {
	dir := flag.String("dir", "", "embed a database that keeps its data in this `directory`")
	server := flag.String("server", "", "connect to a server or a cluster at these `addresses`")
	listen := flag.String("listen", "127.0.0.1:8080", "serve HTTP at this `address`")
	flag.Parse()
	db, err := open(*dir, *server)
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(serve(db, *listen), db.Close()); err != nil {
		log.Fatal(err)
	}
}

// open is the only function that knows whether the database is embedded.
func open(dir, server string) (client.Database, error) {
	if (dir == "") == (server == "") {
		return nil, errors.New("give either -dir or -server")
	}
	if dir != "" {
		return weensydb.Open(weensydb.Config{Dir: dir})
	}
	return client.Open(client.Config{Addr: server})
}

// serve runs the HTTP server and a worker until a signal arrives.
func serve(db client.Database, addr string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var worker sync.WaitGroup
	defer worker.Wait()
	defer stop()

	links := store{db}
	worker.Go(func() { links.work(ctx) })
	server := &http.Server{Addr: addr, Handler: newHandler(links), ReadTimeout: 10 * time.Second}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		stop() // a second signal ends the process at once
		return server.Shutdown(context.Background())
	}
}
