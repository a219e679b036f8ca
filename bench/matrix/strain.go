//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

// A footprint is a cache's resident memory.
type footprint struct {
	Name    string
	PerItem load.Sample // bytes beyond key and value
	Total   float64     // MB of the whole process, with -keys items
}

const (
	footprintRounds = 2
	payload         = 16 + 100 // bytes of a key and a value in the default load
)

// measureFootprints fills new servers, and divides the growth of their resident memory by the items.
func measureFootprints(ctx context.Context, b *benchmark) error {
	c := common()
	c.Keys = *memoryItems
	for _, r := range cache.servers(true) {
		total, err := b.residentMB(ctx, r)
		if err != nil {
			return err
		}
		f := footprint{Name: r.Name, Total: total}
		for range min(*rounds, footprintRounds) {
			s, err := b.start(r, cache)
			if err != nil {
				return err
			}
			bytes, err := growth(s, func() error { return errors.Join(s.Fill(ctx, c), settle(ctx, s)) })
			s.remove()
			if err != nil {
				return err
			}
			f.PerItem = append(f.PerItem, bytes/float64(c.Keys)-payload)
		}
		fmt.Fprintf(b.progress, "  %s: %s bytes per item, %.1f MB with %s items\n", f.Name, f.PerItem.Show(1), f.Total, count(*keys))
		b.report.Footprints = append(b.report.Footprints, f)
	}
	return nil
}

// residentMB returns the resident memory of a new server that holds the keys of the default load.
func (b *benchmark) residentMB(ctx context.Context, r rival.Rival) (float64, error) {
	defer b.stopServers()
	if r.Name == memcached { // with -L, it would preallocate 1 MB for each size class
		r = programs.MemcachedServer(memcached, "-t", cache.threads(), "-m", "4096")
	}
	servers, err := b.filled(ctx, cache, []rival.Rival{r}, common())
	if err != nil {
		return 0, err
	}
	bytes, _, err := servers[0].Resident()
	return float64(bytes) / 1e6, err
}

// growth returns by how many bytes f increases the resident memory of s.
func growth(s server, f func() error) (float64, error) {
	before, _, err := s.Resident()
	if err != nil {
		return 0, err
	}
	if err := f(); err != nil {
		return 0, err
	}
	after, _, err := s.Resident()
	return float64(after - before), err
}

// A strain is what idle connections cost a cache.
type strain struct {
	Name          string
	PerConnection float64     // resident bytes
	P99           load.Sample // with them, divided by that of a second server without them
}

func measureStrains(ctx context.Context, b *benchmark) error {
	for _, r := range cache.servers(false) {
		s, err := b.strain(ctx, r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.Name, err)
		}
		fmt.Fprintf(b.progress, "  %s: %.0f bytes per connection, p99 %s\n", s.Name, s.PerConnection, s.P99.Show(2))
		b.report.Strains = append(b.report.Strains, s)
	}
	return nil
}

const pingTimeout = 10 * time.Second

// strain runs two instances of r, and opens idle connections to the first. Each was used once.
func (b *benchmark) strain(ctx context.Context, r rival.Rival) (strain, error) {
	defer b.stopServers()
	c := common()
	both, err := b.filled(ctx, cache, []rival.Rival{r, r}, c)
	if err != nil {
		return strain{}, err
	}
	laden, free := both[0], both[1]
	// A first load makes the server allocate what its active clients need.
	if _, err := laden.Load(laden.Target(), c, plan()).Measure(ctx, 0); err != nil {
		return strain{}, err
	}
	var closers []func() error
	defer func() {
		for _, closeConn := range closers {
			closeConn()
		}
	}()
	bytes, err := growth(laden, func() error {
		for i := range *idle {
			conn, err := laden.Dial(pingTimeout)
			if err == nil {
				closers = append(closers, conn.Close)
				err = laden.Ping(conn)
			}
			if err != nil {
				return fmt.Errorf("idle connection %d: %w", i, err)
			}
		}
		return nil
	})
	if err != nil {
		return strain{}, err
	}
	c.Rate = *pace
	results, err := takeTurns(ctx, []rival.Turn{laden.Load(laden.Target(), c, plan()), free.Load(free.Target(), c, plan())})
	if err != nil {
		return strain{}, err
	}
	return strain{r.Name, bytes / float64(*idle), p99.ratio(results[0], results[1])}, nil
}
