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
	compare := func(kind string, args ...string) (*replication, error) {
		cmd := exec.CommandContext(ctx, program, append(args, "-weensydb", programs.WeensyDB, "-source", programs.Source, "-etcd", *etcdProgram, "-dir", b.dir,
			"-rounds", strconv.Itoa(min(*rounds, 9)), "-time", (2**length).String(), "-warm", (2**warm).String())...)
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it stops its nodes
		cmd.Stderr = b.progress
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("bench/cluster: %w", err)
		}
		return parseCluster(kind, string(out))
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

// The cells of a row of the comparison: its name, the pair of rates, the ratio with its range,
// and the pairs of p50, p99 and the nodes' CPU time.
var clusterRow = regexp.MustCompile(`(?m)^\| (\S+) \| [\d,]+ : [\d,]+ \| ([\d,.]+)[^|]* \| [^|]+ \| (\S+) : (\S+) \| (\S+) : (\S+) \|`)

// parseCluster takes the tables, which follow the command, from the output of bench/cluster.
func parseCluster(kind, out string) (*replication, error) {
	const fence = "```\n"
	rows, heading := clusterRow.FindAllStringSubmatch(out, -1), strings.LastIndex(out, fence)
	if rows == nil || heading < 0 {
		return nil, fmt.Errorf("bench/cluster printed no ratios:\n%s", out)
	}
	r := &replication{Tables: strings.TrimSpace(out[heading+len(fence):])}
	for _, cells := range rows {
		number := func(i int) float64 {
			n, _ := strconv.ParseFloat(strings.ReplaceAll(cells[i], ",", ""), 64)
			return n
		}
		r.rows = append(r.rows, replicatedRow{
			name: kind + " " + cells[1], rate: number(2), p99: number(3) / number(4), cpu: number(5) / number(6),
		})
	}
	return r, nil
}
