//go:build linux

package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"weensydb/bench/rival"
)

// A replication is the result of bench/cluster's comparison with etcd.
type replication struct {
	Tables string // Markdown
	sets   string // the throughput ratio of the row "sets", with its range
	median float64
}

const replicationTarget = 10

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
	cmd := exec.CommandContext(ctx, program, "-weensydb", programs.WeensyDB, "-source", programs.Source, "-etcd", *etcdProgram, "-dir", b.dir,
		"-only", *clusterRows, "-rounds", strconv.Itoa(min(*rounds, 5)), "-time", (5 * *length).String(), "-warm", (5 * *warm).String())
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it stops its nodes
	cmd.Stderr = b.progress
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("bench/cluster: %w", err)
	}
	b.report.Cluster, err = parseCluster(string(out))
	return err
}

var setsRow = regexp.MustCompile(`(?m)^\| sets \| [\d,]+ : [\d,]+ \| (([\d.]+)[^|]*) \|`)

// parseCluster takes the tables, which follow the command, from the output of bench/cluster.
func parseCluster(out string) (*replication, error) {
	const fence = "```\n"
	found, heading := setsRow.FindStringSubmatch(out), strings.LastIndex(out, fence)
	if found == nil || heading < 0 {
		return nil, fmt.Errorf("bench/cluster printed no ratio for sets:\n%s", out)
	}
	median, err := strconv.ParseFloat(found[2], 64)
	return &replication{strings.TrimSpace(out[heading+len(fence):]), found[1], median}, err
}
