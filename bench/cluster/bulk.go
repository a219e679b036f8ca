//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weensydb/internal/clients/alternate"
)

// The paths of -bulk.
const (
	restorePath  = "restore"
	shardPath    = "shard"
	clientsPath  = "shard-clients"
	followerPath = "follower"
	archivePath  = "archive"
)

// A bulkRow is a path on loopback, or with the delay of -rtt.
type bulkRow struct {
	path    string
	delayed bool
}

func (r bulkRow) name() string {
	if r.delayed {
		return r.path + "-rtt"
	}
	return r.path
}

func allBulkRows() (rows []bulkRow) {
	for _, path := range []string{restorePath, shardPath, clientsPath, followerPath} {
		rows = append(rows, bulkRow{path, false}, bulkRow{path, true})
	}
	return append(rows, bulkRow{archivePath, false})
}

// A bulkServer is a program with its settings.
type bulkServer struct {
	name, program   string
	valkey, durable bool
}

// A bulkCase is a row for one server, with the results of its rounds.
type bulkCase struct {
	row    bulkRow
	server bulkServer
	rounds []bulkResult
}

// setBulkDefaults changes the defaults that differ with -bulk.
func (b *benchmark) setBulkDefaults(given map[string]bool) {
	if !given["keys"] {
		b.data.keys = 1_000_000
	}
	if !given["size"] {
		b.data.size = 200
	}
	if !given["memory"] {
		b.programs.Memory = fmt.Sprint(64+b.data.keys*(b.data.size*5/4+150)>>20, "MiB")
	}
	if !given["rounds"] {
		b.plan.Rounds = 3
	}
	if !given["rtt"] {
		b.rtt = 20 * time.Millisecond
	}
	if !given["light"] {
		b.lightRate = 1000
	}
	if !given["writes"] {
		b.writes = 0.3
	}
	if !given["callers"] {
		b.callers = 128
	}
}

// chooseBulkCases applies -only and -servers.
func (b *benchmark) chooseBulkCases(only, servers string) error {
	all := []bulkServer{{name: "weensydb"}} // its program may not be built yet
	if b.baseline != "" {
		all = append(all, bulkServer{name: "baseline", program: b.baseline})
	}
	all = append(all,
		bulkServer{name: "valkey", program: b.programs.Valkey, valkey: true},
		bulkServer{name: "valkey-durable", program: b.programs.Valkey, valkey: true, durable: true})
	rows, rowsErr := subset("-only", only, namesOf(allBulkRows(), bulkRow.name))
	names, namesErr := subset("-servers", servers, namesOf(all, func(s bulkServer) string { return s.name }))
	if err := errors.Join(rowsErr, namesErr); err != nil {
		return err
	}
	delayed := false
	for _, r := range allBulkRows() {
		for _, s := range all {
			if !slices.Contains(rows, r.name()) || !slices.Contains(names, s.name) || s.valkey && r.path == archivePath {
				continue
			}
			b.bulkCases = append(b.bulkCases, &bulkCase{row: r, server: s})
			b.withOurs = b.withOurs || !s.valkey
			b.withValkey = b.withValkey || s.valkey
			delayed = delayed || r.delayed
		}
	}
	switch {
	case len(b.bulkCases) == 0:
		return errors.New("the row archive does not apply to Valkey")
	case delayed && b.rtt == 0:
		return errors.New("the rows that end in -rtt need a positive -rtt")
	case !delayed:
		b.rtt = 0
	}
	return nil
}

// measureBulk lets all cases take turns, and prints their tables. A failed case does not stop the others.
func (b *benchmark) measureBulk(ctx context.Context) (failures error) {
	if err := b.prepareBulk(ctx); err != nil {
		return fmt.Errorf("preparing the data: %w", err)
	}
	for round, i := range alternate.Rounds(b.plan.Rounds, len(b.bulkCases)) {
		c := b.bulkCases[i]
		if len(c.rounds) < round || ctx.Err() != nil {
			continue
		}
		name := fmt.Sprint(c.row.name(), "-", c.server.name, "-", round+1)
		result, err := b.bulkTurn(ctx, c, name)
		if err != nil {
			fmt.Fprintf(b.progress, "%s: failed\n", name)
			failures = errors.Join(failures, fmt.Errorf("%s: %w", name, err))
			continue
		}
		fmt.Fprintf(b.progress, "%s: %.2f s, %.2f CPU seconds\n", name, result.elapsed, result.totalCPU())
		c.rounds = append(c.rounds, result)
	}
	b.printBulk()
	return cmp.Or(ctx.Err(), failures)
}

// bulkTurn measures a case once, with new processes.
func (b *benchmark) bulkTurn(ctx context.Context, c *bulkCase, name string) (_ bulkResult, err error) {
	g := b.newGroup(c.server.name, "turn")
	if !c.row.delayed {
		g.network = nil
	}
	if err := os.Mkdir(g.dir, 0o700); err != nil {
		return bulkResult{}, err
	}
	s := new(span)
	var measure func(context.Context, string, *span) error
	if c.server.valkey {
		v := &bulkValkey{group: g, b: b, durable: c.server.durable}
		s.group = &v.group
		measure = v.measure
	} else {
		w := b.newBulkWeensy(g, c.server.program)
		s.group = &w.group
		measure = w.measure
		if w.pprof {
			s.profiles = filepath.Join(b.profiles, name)
		}
	}
	defer s.group.stop(&err)
	ctx, cancel := context.WithCancel(ctx) // ends the clients and profiles of a failed turn
	defer cancel()
	err = measure(ctx, c.row.path, s)
	return s.result, err
}
