//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"syscall"

	"weensydb/bench/rival"
	"weensydb/load"
)

const recoverSize = 1000 // bytes of a value

// recoverAll measures how long a server takes until it answers after a kill -9,
// first with its files on the disk only, and then with what the kernel still has
// of them in memory.
func recoverAll(ctx context.Context, dir string) error {
	fmt.Printf("\nRecovery of %s items of %d bytes after kill -9. Load average before: %s.\n\n",
		load.Number(float64(*recoverN), 0), recoverSize, rival.LoadAverage())
	fmt.Println("| | files, GB | from disk, s | s/GB | from page cache, s | s/GB | CPU time, s |")
	fmt.Println("|---|---|---|---|---|---|---|")
	for _, r := range []rival.Rival{weensyAlways(), redisSyncing("always")} {
		if err := recoverOne(ctx, dir, r); err != nil {
			return fmt.Errorf("recovery, %s: %w", r.Name, err)
		}
	}
	return nil
}

func recoverOne(ctx context.Context, dir string, r rival.Rival) error {
	dir, err := os.MkdirTemp(dir, "")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s, err := r.Start(dir, rival.StartTimeout)
	if err != nil {
		return err
	}
	err = s.Fill(ctx, common(*recoverN, recoverSize))
	s.End(syscall.SIGKILL)
	if err != nil {
		return err
	}
	var cold, cached, processor load.Sample
	bytes := int64(0)
	for range *rounds {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if bytes, err = rival.Uncache(dir); err != nil {
			return err
		}
		for _, took := range []*load.Sample{&cold, &cached} {
			answered, used, err := r.Recover(dir, *recoverN)
			if err != nil {
				return err
			}
			*took = append(*took, answered.Seconds())
			processor = append(processor, used.Seconds())
		}
	}
	gb := float64(bytes) / 1e9
	perGB := func(s load.Sample) string { return load.Number(s.Median()/gb, 2) }
	fmt.Printf("| %s | %.2f | %s | %s | %s | %s | %s |\n", r.Name, gb, cold.Show(2), perGB(cold), cached.Show(2), perGB(cached), processor.Show(2))
	return nil
}
