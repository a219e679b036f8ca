//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/clients/alternate"
)

// compareRestart fills and restarts each server once per round, in alternating order.
func (o *options) compareRestart(ctx context.Context, w workload, out io.Writer) error {
	rivals, err := o.rivals(w)
	if err != nil {
		return err
	}
	columns := make([]figures, len(rivals))
	for _, i := range alternate.Rounds(o.rounds, len(rivals)) {
		err := o.timeRestart(ctx, rivals[i], w, &columns[i])
		if err != nil {
			return fmt.Errorf("%s: %w", rivals[i].Name, err)
		}
	}
	return report(out, w.name, rivals, columns)
}

// timeRestart measures from SIGUSR1 to the exit, and from the next start to the first reply.
// The page cache is left alone, as in an upgrade.
func (o *options) timeRestart(ctx context.Context, r rival.Rival, w workload, f *figures) error {
	dir, err := os.MkdirTemp(o.dir, "")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s, err := r.Start(dir, rival.StartTimeout)
	if err != nil {
		return err
	}
	defer s.End(syscall.SIGKILL)
	c, err := dial(s, newDataset(w))
	if err != nil {
		return err
	}
	err = c.scan(ctx, c.set)
	c.Close()
	if err != nil {
		return err
	}
	items, err := s.Items()
	if err != nil {
		return err
	}

	began := time.Now()
	s.End(syscall.SIGUSR1)
	f.add("stop, s", 2, time.Since(began).Seconds())
	// memcached discards a cache that it has saved in the current second.
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
	began = time.Now()
	if s, err = r.Start(dir, 5*time.Minute); err != nil {
		return err
	}
	defer s.End(syscall.SIGKILL)
	f.add("start, s", 2, time.Since(began).Seconds())

	if c, err = dial(s, c.data); err != nil {
		return err
	}
	defer c.Close()
	err = c.scan(ctx, func(keys []int) error {
		_, err := c.get(keys)
		return err
	})
	f.add("items before", 0, float64(items))
	f.add("items verified after", 0, float64(c.hits))
	return err
}
