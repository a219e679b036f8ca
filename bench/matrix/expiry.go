//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/base/chans"
	"weensydb/internal/clients/load"
)

// An expiry is a cache's slowest set before and after many items expire at once.
type expiry struct {
	Name          string
	Quiet, During float64 // ms
	Reclaimed     float64 // percent of the expired items, at the end
}

const (
	expiryRounds = 14   // length of each of the two measurements, in rounds
	expiryKeys   = 1000 // that the measured sets write
)

func measureExpiries(ctx context.Context, b *benchmark) error {
	rivals := slices.DeleteFunc(cache.servers(false), func(r rival.Rival) bool {
		return r.Name != ours && r.Name != memcached && r.Name != baseline
	})
	for _, r := range rivals {
		e, err := b.expire(ctx, r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.Name, err)
		}
		fmt.Fprintf(b.progress, "  %s: slowest set %.1f ms before and %.1f ms during expiry, %.0f%% reclaimed\n", e.Name, e.Quiet, e.During, e.Reclaimed)
		b.report.Expiries = append(b.report.Expiries, e)
	}
	return nil
}

// expire sends sets at a fixed rate, for the same time before and after the items expire.
func (b *benchmark) expire(ctx context.Context, r rival.Rival) (expiry, error) {
	defer b.stopServers()
	c := common()
	c.Keys, c.Reads, c.Rate = expiryKeys, 0, *pace
	servers, err := b.filled(ctx, cache, []rival.Rival{r}, c)
	if err != nil {
		return expiry{}, err
	}
	s, window := servers[0], expiryRounds**length
	// The expiry time has to be chosen before the items are stored. If that takes too long, start again.
	var at time.Time
	for lead := time.Duration(*expiring) * 3 * time.Microsecond; time.Until(at) < window; lead *= 2 {
		at = time.Now().Add(lead + window + time.Second).Truncate(time.Second)
		if err := errors.Join(s.storeExpiring(at), ctx.Err()); err != nil {
			return expiry{}, err
		}
	}
	chans.Sleep(ctx, time.Until(at)-window)
	var slowest [2]float64
	turn := s.Load(s.Target(), c, load.Plan{Length: window})
	for i := range slowest {
		results, err := turn.Measure(ctx, i)
		if err != nil {
			return expiry{}, err
		}
		result := results[0]
		if result.Failed > 0 {
			return expiry{}, fmt.Errorf("%d failed operations %s", result.Failed, result.Explain())
		}
		slowest[i] = result.Latency.Most / 1000
	}
	left, err := s.Items()
	return expiry{r.Name, slowest[0], slowest[1], 100 - 100*float64(left-expiryKeys)/float64(*expiring)}, err
}

// storeExpiring stores the items that expire, with the sizes of the default load.
func (s server) storeExpiring(at time.Time) error {
	conn, err := s.Dial(time.Minute)
	if err != nil {
		return err
	}
	defer conn.Close()
	w, value := bufio.NewWriterSize(conn, 64<<10), strings.Repeat("x", 100)
	for i := range *expiring {
		fmt.Fprintf(w, "set e%015d 0 %d %d noreply\r\n%s\r\n", i, at.Unix(), len(value), value)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	return s.Ping(conn)
}
