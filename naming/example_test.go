package naming_test

import (
	"context"
	"io"
	"log"
	"net/http"
	"os"

	"weensydb/client"
	"weensydb/naming"
)

func ExampleRegister() {
	ctx := context.Background()
	db, err := client.Open(client.Config{Addr: "127.0.0.1:11211"})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	r, err := naming.Register(ctx, db, "files", naming.Endpoint{Addr: "10.0.0.7:8080"})
	if err != nil {
		log.Fatal(err)
	}
	defer r.Deregister(context.Background())
	log.Print(http.ListenAndServe("10.0.0.7:8080", http.FileServer(http.Dir("public"))))
}

func ExampleTransport() {
	db, err := client.Open(client.Config{Addr: "127.0.0.1:11211"})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	transport := &naming.Transport{DB: db}
	defer transport.Close()
	resp, err := (&http.Client{Transport: transport}).Get("http://files/motd")
	if err != nil {
		log.Fatal(err)
	}
	defer resp.Body.Close()
	io.Copy(os.Stdout, resp.Body)
}
