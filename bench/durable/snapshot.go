//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/load"
)

const (
	snapshotSize    = 1000            // bytes of a value
	keySize         = 16              // of a key
	snapshotTimeout = 3 * time.Minute // much more than either needs
)

// A saver is a rival with what its snapshots are named.
type saver struct {
	rival.Rival
	files string // a pattern, below its directory
	loads bool   // a start reads that file, and not another
}

func savers() []saver {
	return []saver{
		{weensyAlways(), "weensydb/*.snap", true},
		{weensyNone(), "weensydb/*.snap", false},      // it loads as the other
		{redisSyncing("everysec"), "dump.rdb", false}, // it loads its log
		{redisMemory(), "dump.rdb", true},
	}
}

// snapshotAll measures what a snapshot costs those who use the server meanwhile,
// and then how long one takes to load.
func snapshotAll(ctx context.Context, dir string) error {
	fmt.Printf("\nSnapshots of %s items of %d bytes, each half compressible, under an open-loop load of %s operations/s (50%% sets) on %d connections; the baseline is the %v before each snapshot. Load average before: %s.\n\n",
		load.Number(float64(*snapshotN), 0), snapshotSize, load.Number(float64(*rate), 0), *connections, *length, rival.LoadAverage())
	fmt.Println("| | | p50, ms | p99, ms | p99.9, ms | maximum, ms | p99.9 / baseline | duration, s | file, GB | resident before, MB | peak, MB | increase, % | load average |")
	fmt.Println("|---|---|---|---|---|---|---|---|---|---|---|---|---|")
	var loading []string
	for _, r := range savers() {
		if !strings.Contains(r.Name, *saverName) {
			continue
		}
		line, err := r.measure(ctx, dir)
		if err != nil {
			return fmt.Errorf("snapshots, %s: %w", r.Name, err)
		}
		loading = append(loading, line)
	}
	fmt.Printf("\nTime from startup to the first reply, from a snapshot after a clean shutdown; GB counts keys and values.\n\n")
	fmt.Println("| | from disk, s | s/GB | from page cache, s | s/GB | CPU time, s |")
	fmt.Println("|---|---|---|---|---|---|")
	fmt.Print(strings.Join(loading, ""))
	return nil
}

// measure prints what r's snapshots cost, and returns what loading one does.
func (r saver) measure(ctx context.Context, dir string) (loading string, err error) {
	dir, err = os.MkdirTemp(dir, "")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	s, err := r.Start(dir, rival.StartTimeout)
	if err != nil {
		return "", err
	}
	defer s.End(syscall.SIGKILL)
	if err := s.Fill(ctx, common(*snapshotN, snapshotSize)); err != nil {
		return "", err
	}
	if err := s.Snapshot(ctx, snapshotTimeout); err != nil { // what comes of the filling is over
		return "", err
	}
	before := rival.LoadAverage()
	saves, err := underLoad(ctx, s)
	if err != nil {
		return "", err
	}
	file, err := r.size(dir)
	if err != nil {
		return "", err
	}
	printSaves(r.Name, saves, file, before)
	if !r.loads {
		return "", nil
	}
	if err := s.Snapshot(ctx, snapshotTimeout); err != nil {
		return "", err
	}
	s.End(syscall.SIGTERM)
	return r.load(ctx, dir)
}

// A save is one snapshot.
type save struct {
	quiet, during load.Latency
	took          time.Duration
	before, most  int64 // resident memory, in bytes
}

// underLoad has s take snapshots while the load is on.
func underLoad(ctx context.Context, s *rival.Server) (saves []save, err error) {
	c := common(*snapshotN, snapshotSize)
	c.Rate, c.Reads = float64(*rate), 0.5
	r, err := load.Start(ctx, s.Target(), c)
	if err != nil {
		return nil, err
	}
	for range *rounds {
		var v save
		if v, err = saveOnce(ctx, s, r); err != nil {
			break
		}
		saves = append(saves, v)
	}
	_, stopErr := r.Stop()
	return saves, errors.Join(err, stopErr)
}

// saveOnce measures a quiet time, and then one with a snapshot.
func saveOnce(ctx context.Context, s *rival.Server, r *load.Run) (v save, err error) {
	if err := settle(ctx, r); err != nil {
		return v, err
	}
	r.Take()
	if err := pause(ctx, r, *length); err != nil {
		return v, err
	}
	v.quiet = r.Take().Latency
	if v.before, _, err = s.Resident(); err != nil {
		return v, err
	}
	if err := forgetMost(s.PID()); err != nil {
		return v, err
	}
	began := time.Now()
	err = s.Snapshot(ctx, snapshotTimeout)
	v.took = time.Since(began)
	v.during = r.Take().Latency
	if err != nil {
		return v, err
	}
	if _, v.most, err = s.Resident(); err != nil {
		return v, err
	}
	copied, err := s.Copied()
	v.most += copied
	return v, err
}

// settle returns when no request waits any more that is left from the snapshot
// before, and the load has been on for the time of warm since.
func settle(ctx context.Context, r *load.Run) error {
	deadline := time.Now().Add(snapshotTimeout)
	for {
		if err := pause(ctx, r, *warm); err != nil {
			return err
		}
		if r.Take().Latency.P50 < float64((*warm / 10).Microseconds()) {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the server cannot sustain %d operations/s", *rate)
		}
	}
}

// forgetMost makes VmRSS the VmHWM of a process (man 5 proc_pid_clear_refs).
func forgetMost(pid int) error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0)
}

// size returns the length of the snapshot in dir.
func (r saver) size(dir string) (int64, error) {
	names, err := filepath.Glob(filepath.Join(dir, r.files))
	if err != nil || len(names) != 1 {
		return 0, fmt.Errorf("%s: expected one file, found %d (error: %v)", r.files, len(names), err)
	}
	info, err := os.Stat(names[0])
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func printSaves(name string, saves []save, file int64, average string) {
	var took, before, most, more load.Sample
	quiet, during := make([]load.Sample, 4), make([]load.Sample, 4)
	for _, v := range saves {
		for i, of := range []func(load.Latency) float64{
			func(l load.Latency) float64 { return l.P50 }, func(l load.Latency) float64 { return l.P99 },
			func(l load.Latency) float64 { return l.P999 }, func(l load.Latency) float64 { return l.Most },
		} {
			quiet[i] = append(quiet[i], of(v.quiet)/1e3)
			during[i] = append(during[i], of(v.during)/1e3)
		}
		took = append(took, v.took.Seconds())
		before = append(before, float64(v.before)/1e6)
		most = append(most, float64(v.most)/1e6)
		more = append(more, 100*(float64(v.most)/float64(v.before)-1))
	}
	ratio := during[2].Ratios(quiet[2])
	row := func(label string, s []load.Sample) {
		fmt.Printf("| %s | %s | %s | %s | %s |", label, s[0].Show(2), s[1].Show(2), s[2].Show(2), s[3].Show(1))
	}
	row(name+" | baseline", quiet)
	fmt.Println(" | | | | | | |")
	row(" | snapshot", during)
	fmt.Printf(" %s | %s | %.2f | %s | %s | %s | %s |\n",
		ratio.Show(2), took.Show(1), float64(file)/1e9, before.Show(0), most.Show(0), more.Show(1), average)
}

// load measures how long r needs to start on the data in dir: from the disk, and
// from what the kernel still has in memory.
func (r saver) load(ctx context.Context, dir string) (line string, err error) {
	var cold, cached, processor load.Sample
	for range *rounds {
		if ctx.Err() != nil {
			return "", ctx.Err()
		}
		if _, err = rival.Uncache(dir); err != nil {
			return "", err
		}
		for _, took := range []*load.Sample{&cold, &cached} {
			answered, used, err := r.Recover(dir, *snapshotN)
			if err != nil {
				return "", err
			}
			*took = append(*took, answered.Seconds())
			processor = append(processor, used.Seconds())
		}
	}
	gb := float64(*snapshotN*(keySize+snapshotSize)) / 1e9
	perGB := func(s load.Sample) string { return load.Number(s.Median()/gb, 2) }
	return fmt.Sprintf("| %s | %s | %s | %s | %s | %s |\n", r.Name, cold.Show(2), perGB(cold), cached.Show(2), perGB(cached), processor.Show(2)), nil
}
