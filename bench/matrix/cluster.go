//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

// A replication is the result of bench/cluster's comparison with etcd.
type replication struct {
	Tables string // Markdown
	rows   []replicatedRow
}

type replicatedRow struct {
	name           string
	rate, p99, cpu float64 // ratios to etcd
}

// measureCluster runs bench/cluster. A cluster needs longer rounds than a single server.
func measureCluster(ctx context.Context, b *benchmark) error {
	if !available(etcd, *etcdProgram) {
		return errNoPeer
	}
	if err := rival.Unpin(); err != nil {
		return err
	}
	program := filepath.Join(b.dir, "cluster")
	if err := rival.GoBuild(filepath.Join(programs.Source, "bench"), "./cluster", program); err != nil {
		return err
	}
	results := filepath.Join(b.dir, "cluster.json")
	compare := func(kind string, args ...string) (*replication, error) {
		cmd := exec.CommandContext(ctx, program, append(args, "-weensydb", programs.WeensyDB, "-source", programs.Source, "-etcd", *etcdProgram, "-dir", b.dir,
			"-json", results, "-rounds", strconv.Itoa(min(*rounds, 9)), "-time", (2**length).String(), "-warm", (2**warm).String())...)
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it stops its nodes
		cmd.Stderr = b.progress
		err := cmd.Run()
		if err != nil {
			return nil, fmt.Errorf("bench/cluster: %w", err)
		}
		return readReplication(kind, results)
	}
	var err error
	if b.report.Cluster, err = compare("replicated", "-only", *clusterRows); err != nil {
		return err
	}
	rpc, err := compare("gRPC", "-rpc", "-only", "sets,gets")
	if err != nil {
		return err
	}
	b.report.Cluster.Tables += "\n\n## One node over gRPC\n\n" + rpc.Tables
	b.report.Cluster.rows = append(b.report.Cluster.rows, rpc.rows...)
	return nil
}

// readReplication reads the file of bench/cluster's -json, and prefixes the names of its rows with kind.
func readReplication(kind, path string) (*replication, error) {
	encoded, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var comparison rival.Comparison
	err = json.Unmarshal(encoded, &comparison)
	if err != nil {
		return nil, fmt.Errorf("bench/cluster: %w", err)
	}
	r := &replication{Tables: comparison.Tables}
	for _, row := range comparison.Rows {
		ours, theirs := row.Results[0], row.Results[1]
		ratioOfMedians := func(q quantity) float64 {
			return load.SampleOf(ours, q.of).Median() / load.SampleOf(theirs, q.of).Median()
		}
		r.rows = append(r.rows, replicatedRow{
			name: kind + " " + row.Name,
			rate: rate.ratio(ours, theirs).Median(),
			p99:  ratioOfMedians(p99),
			cpu:  ratioOfMedians(cpu),
		})
	}
	return r, nil
}
