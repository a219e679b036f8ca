//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
)

// compareVolume stores w on a slow volume, and reads all of it with one large get on each connection.
// Every round has fresh servers.
func (o *options) compareVolume(ctx context.Context, w workload, out io.Writer) error {
	rivals, err := o.rivals(w)
	if err != nil {
		return err
	}
	columns := make([]figures, len(rivals))
	for range o.rounds {
		for i, r := range rivals {
			if err := o.volumeRound(ctx, r, w, &columns[i], out); err != nil {
				return fmt.Errorf("%s: %w", r.Name, err)
			}
		}
	}
	return report(out, w.name, rivals, columns)
}

func (o *options) volumeRound(ctx context.Context, r rival.Rival, w workload, f *figures, out io.Writer) error {
	dir, err := os.MkdirTemp(o.dir, "")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	volume, err := slow.MountLimited(dir, int64(o.bandwidth)<<20)
	if err != nil {
		return err
	}
	defer volume.Close()
	server, err := r.Start(volume.Dir, rival.StartTimeout)
	if err != nil {
		return err
	}
	defer server.End(syscall.SIGKILL)
	data := newDataset(w)
	clients := make([]*client, o.connections)
	for i := range clients {
		if clients[i], err = dial(server, data); err != nil {
			return err
		}
		defer clients[i].Close()
	}
	if o.stats {
		defer clients[0].printStats(out, r.Name)
	}
	f.add("values", 0, float64(w.keys))

	began := time.Now()
	if err := o.fill(ctx, clients[0], w); err != nil {
		return err
	}
	f.add("writing, s", 1, time.Since(began).Seconds())
	kept, err := clients[0].count(ctx)
	if err != nil {
		return err
	}
	f.add("kept after writing", 0, float64(kept))

	if err := raiseMemory(server, 64*o.memory); err != nil {
		return err
	}
	began = time.Now()
	returned, err := getAll(clients, w.keys)
	if err != nil {
		return err
	}
	f.add("returned by large gets", 0, float64(returned))
	f.add("large gets, s", 1, time.Since(began).Seconds())
	kept, err = clients[0].count(ctx)
	f.add("kept after the gets", 0, float64(kept))
	return err
}

// raiseMemory sets the memory limit, in MiB. memcached refuses a get whose values do not fit in its memory
// together, and WeensyDB's read buffers, which bound its queue, grow with the limit.
func raiseMemory(server *rival.Server, limit int) error {
	conn, err := server.Dial(rival.StartTimeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	fmt.Fprintf(conn, "cache_memlimit %d\r\n", limit)
	if _, err := fmt.Fscanf(conn, "OK\n"); err != nil {
		return fmt.Errorf("cache_memlimit: %w", err)
	}
	return nil
}

// fill sets every key once.
func (o *options) fill(ctx context.Context, c *client, w workload) error {
	due := time.Now()
	return c.scan(ctx, func(keys []int) error {
		if w.paced {
			due = due.Add(3 * time.Duration(len(keys)*w.size) * time.Second / time.Duration(o.bandwidth<<20))
			time.Sleep(time.Until(due))
		}
		return c.set(keys)
	})
}

// count returns how many values the server has. Its requests are small, so no queue builds up.
func (c *client) count(ctx context.Context) (int, error) {
	c.counts = counts{}
	err := c.scan(ctx, func(keys []int) error {
		_, err := c.get(keys)
		return err
	})
	return c.hits, err
}

// getAll divides the keys among clients, each of which sends one get.
func getAll(clients []*client, keys int) (hits int, err error) {
	clients = clients[:min(len(clients), keys)]
	errs := make([]error, len(clients))
	var running sync.WaitGroup
	for i, c := range clients {
		var share []int
		for key := i; key < keys; key += len(clients) {
			share = append(share, key)
		}
		c.counts = counts{}
		running.Go(func() { _, errs[i] = c.get(share) })
	}
	running.Wait()
	for _, c := range clients {
		hits += c.hits
	}
	return hits, errors.Join(errs...)
}
