//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

// A restart is a data directory whose recovery is timed, for WeensyDB and for the baseline, if any.
// Each build writes its own.
type restart struct {
	id          string
	snapshot    bool // otherwise it has only a log
	items, size int
}

const (
	recoveryRounds  = 7
	snapshotTimeout = 3 * time.Minute
)

// restarts returns the directories. The logs are just too short to trigger a snapshot.
func restarts() []restart {
	if *recoverItems == 0 {
		return nil
	}
	return []restart{
		{id: "log", items: max(*recoverItems/5, 1), size: 1000},
		{id: "log-small", items: *recoverItems, size: 100},
		{id: "snapshot", snapshot: true, items: *recoverItems, size: 1000},
		{id: "snapshot-small", snapshot: true, items: *recoverItems, size: 100},
	}
}

func (r restart) name() string {
	source := "the log"
	if r.snapshot {
		source = "a snapshot"
	}
	return fmt.Sprintf("recovery from %s, %s items of %s bytes", source, count(r.items), count(r.size))
}

// A recovery is the seconds until the first reply, by round.
type recovery struct {
	restart
	cold    bool // with an empty page cache
	Server  string
	Seconds load.Sample
}

func (r recovery) Name() string {
	if r.cold {
		return r.name() + ", after a reboot"
	}
	return r.name() + ", after a restart"
}

// PerGB is the median time per GB of keys and values.
func (r recovery) PerGB() float64 {
	return r.Seconds.Median() / (float64(r.items) * float64(16+r.size) / 1e9)
}

func (r restart) measure(ctx context.Context, b *benchmark) error {
	var written []server
	for _, build := range recovering.servers(true) {
		s, err := b.start(build, recovering)
		if err != nil {
			return err
		}
		defer s.remove()
		if err := r.write(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		written = append(written, s)
	}
	disk, err := rival.FileSystem(b.dir)
	if err != nil {
		return err
	}
	direct := !r.snapshot && strings.HasPrefix(disk, "ext4") // our log is then in the page cache only because an earlier round has read it
	for _, cold := range []bool{false, true} {
		var turns []rival.Turn
		for _, s := range written {
			turns = append(turns, r.turn(s, cold || direct))
		}
		results, err := rival.TakeTurns(ctx, turns, min(*rounds, recoveryRounds))
		if err != nil {
			return err
		}
		seconds := func(r load.Result) float64 { return r.Seconds }
		for i, s := range written {
			done := recovery{r, cold, s.Name, load.SampleOf(results[i], seconds)}
			fmt.Fprintf(b.progress, "  %s, %s: %s s\n", done.Name(), s.Name, done.Seconds.Show(2))
			b.report.Recoveries = append(b.report.Recoveries, done)
		}
	}
	return nil
}

// write fills s and ends it: cleanly after a snapshot, and otherwise with SIGKILL.
func (r restart) write(ctx context.Context, s server) error {
	c := common()
	c.Keys, c.ValueSize = r.items, strconv.Itoa(r.size)
	if err := s.Fill(ctx, c); err != nil {
		return err
	}
	if r.snapshot {
		defer s.End(syscall.SIGTERM)
		return s.Snapshot(ctx, snapshotTimeout)
	}
	s.End(syscall.SIGKILL)
	snapshots, err := filepath.Glob(filepath.Join(s.dir, "*", "*.snap"))
	if len(snapshots) > 0 {
		return errors.New("the log was long enough to trigger a snapshot; lower -recover")
	}
	return err
}

// turn restarts s, which has ended, once per round.
func (r restart) turn(s server, cold bool) rival.Turn {
	return rival.Turn{Measure: func(context.Context, int) ([]load.Result, error) {
		if cold {
			if err := rival.Uncache(s.dir); err != nil {
				return nil, err
			}
		}
		elapsed, err := s.Recover(s.dir, r.items)
		return []load.Result{{Seconds: elapsed.Seconds()}}, err
	}}
}
