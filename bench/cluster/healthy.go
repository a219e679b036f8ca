//go:build linux

package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"weensydb/bench/slow"
	"weensydb/internal/clients/alternate"
	"weensydb/internal/clients/load"
)

// A setting is a uniform network and disk, on which no leader is slower than the other nodes.
type setting struct {
	name       string
	size       int // of a value
	rtt, fsync time.Duration
	busy       bool // it keeps the CPUs busy
}

var settings = []setting{
	{name: "loopback", size: 100, busy: true},
	{name: "loopback-10k", size: 10_000, busy: true},
	{name: "fsync-50ms", size: 100, fsync: 50 * time.Millisecond},
	{name: "fsync-50ms-10k", size: 10_000, fsync: 50 * time.Millisecond, busy: true},
	{name: "rtt-150ms", size: 100, rtt: 150 * time.Millisecond},
	{name: "rtt-150ms-10k", size: 10_000, rtt: 150 * time.Millisecond},
	{name: "rtt-300ms", size: 100, rtt: 300 * time.Millisecond},
	{name: "rtt-300ms-10k", size: 10_000, rtt: 300 * time.Millisecond},
}

var healthySuite = suite{
	rows: namesOf(settings, func(s setting) string { return s.name }),
	legend: func(b *benchmark) string {
		return fmt.Sprintf("%d callers pipeline sets on %d connections to the leader; %d alternating rounds of %v. Ratios are to the last server.",
			b.callers, b.connections, b.plan.Rounds, b.plan.Length)
	},
	columns: []string{"Setting", "Server", "Sets/s", "Ratio", "Errors", "Leader changes"},
	trials: func(row string, _ []string, all []contender) []trial {
		if all = withoutEtcd(all); len(all) == 0 {
			return nil
		}
		return []trial{{Row: row, Topology: threeVoters, Contenders: all, Alone: settingNamed(row).busy}}
	},
	measure: (*benchmark).measureHealthy,
}

func settingNamed(name string) setting {
	return settings[slices.IndexFunc(settings, func(s setting) bool { return s.name == name })]
}

// setHealthyDefaults changes the defaults that differ with -healthy.
func (b *benchmark) setHealthyDefaults(given map[string]bool) {
	if !given["time"] {
		b.plan.Length = 3 * time.Second
	}
	if !given["callers"] {
		b.callers = 1024
	}
}

// A runner is a cluster of -healthy, with its results.
type runner struct {
	*weensyCluster
	firstTerm uint64
	rates     load.Sample
	failed    int
}

func (b *benchmark) measureHealthy(ctx context.Context, t trial) (lines [][]string, err error) {
	s := settingNamed(t.Row)
	b.hosts = nil // the nodes share the trial's loopback
	b.data.size = s.size
	if s.rtt > 0 {
		if b.network, err = slow.StartNetwork(s.rtt); err != nil {
			return nil, err
		}
		defer b.network.Close()
		b.notePriority("proxy", b.network.Prioritize())
	}
	if s.fsync > 0 {
		b.giveDisks(func(dir string) (*slow.Disk, error) { return slow.Mount(dir, s.fsync) })
	}
	runners := make([]runner, len(t.Contenders))
	for i, c := range t.Contenders {
		runners[i].weensyCluster = b.newContender(c)
		runners[i].dir = filepath.Join(b.dir, strconv.Itoa(i))
		defer runners[i].stop(&err)
	}
	if err := concurrently(len(runners), func(i int) error { return runners[i].prepare(ctx) }); err != nil {
		return nil, err
	}
	for _, i := range alternate.Rounds(b.plan.Rounds, len(runners)) {
		if err := b.healthyTurn(ctx, &runners[i]); err != nil {
			return nil, err
		}
	}
	for i, r := range runners {
		term, err := r.term(ctx)
		if err != nil {
			return nil, err
		}
		ratio := ""
		if last := len(runners) - 1; i < last {
			ratio = r.rates.Ratios(runners[last].rates).Show(2)
		}
		lines = append(lines, []string{s.name, r.name, r.rates.Show(0), ratio, strconv.Itoa(r.failed), fmt.Sprint(term - r.firstTerm)})
	}
	return lines, nil
}

func (r *runner) prepare(ctx context.Context) (err error) {
	if err := r.create(ctx); err != nil {
		return err
	}
	r.firstTerm, err = r.term(ctx)
	return err
}

// term returns the latest Raft term, which each change of leader raises.
func (r *runner) term(ctx context.Context) (term uint64, err error) {
	s, err := r.status(ctx)
	for _, n := range s.Nodes {
		term = max(term, n.Term)
	}
	return term, err
}

func (b *benchmark) healthyTurn(ctx context.Context, r *runner) error {
	leader, err := r.leader(ctx)
	if err != nil {
		return err
	}
	p, err := newPool(ctx, r, leader.client, b.callers, b.connections, b.data)
	if err != nil {
		return err
	}
	defer p.close()
	rate, failed, failure := saturate(ctx, p, (*caller).set, b.plan.Length)
	if failure != nil {
		fmt.Fprintf(b.progress, "%s: %d failed sets, such as: %v\n", r.name, failed, failure)
	}
	r.rates = append(r.rates, rate)
	r.failed += failed
	return nil
}
