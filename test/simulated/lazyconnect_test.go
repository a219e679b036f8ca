package simulated

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"weensydb/client"
)

func TestLazyConnect(t *testing.T) {
	t.Parallel()
	runScript(t, "during an outage", func(s script) {
		s.Start(3)
		var addrs []string
		for _, m := range s.Members {
			addrs = append(addrs, m.Config.Memcache[0])
		}
		for _, addr := range []string{addrs[0], strings.Join(addrs, ",")} {
			for _, m := range s.Members {
				m.Kill()
			}
			db, err := client.Open(client.Config{Addr: addr, LazyConnect: true})
			must(s.t, err)
			defer db.Close()
			loads := 0
			load := func(context.Context) (int, error) { loads++; return loads, nil }
			fetch := func(want int) {
				got, err := client.Fetch(s.t.Context(), db, addr, 0, load, client.LoadIfDown(time.Second))
				if got != want || err != nil {
					s.t.Errorf("%s: got %d, %v, want %d", addr, got, err, want)
				}
			}
			fetch(1)
			for _, m := range s.Members {
				m.Start()
			}
			s.awaitReady(s.Members...)
			must(s.t, db.Ping(s.t.Context()))
			fetch(2)
			fetch(2)
		}

		db, err := client.Open(client.Config{Addr: addrs[0], LazyConnect: true, User: "ann", Password: "wrong"})
		must(s.t, err)
		defer db.Close()
		if err := db.Ping(s.t.Context()); !errors.Is(err, client.ErrAuth) {
			s.t.Errorf("with a wrong login: %v", err)
		}
	})
}
