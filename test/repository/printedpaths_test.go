package repository

import (
	"io/fs"
	"strings"
	"testing"
)

// printedPaths has the pages under docs that each release was the first to name in its help,
// laboratory, systemd unit, configuration file, alert rules, chart or benchmark report.
// Add to it at each release, and remove nothing.
var printedPaths = map[string][]string{
	"0.1.0": {"laboratory.md", "locks.md"},
	"0.2.0": {"agree.md", "cluster.md", "install.md", "lab-memory.md", "lab-server.md", "monitoring.md", "security.md"},
	"0.3.0": {"benchmarks.md", "kubernetes.md", "lab-concurrency.md", "lab-network.md", "lab-writing.md", "laboratory.md#model-checking"},
	"0.4.0": {"configuration.md#memory", "production.md"},
	"0.5.0": {
		"backup.md", "maintenance.md#renew-the-certificates", "sharing.md", "sizing.md",
		"operations.md#slow-clients", "operations.md#stuck-prepared-transactions",
		"troubleshooting.md#a-disk-died", "troubleshooting.md#a-disk-is-full", "troubleshooting.md#backups-fail",
		"troubleshooting.md#memory-is-full", "troubleshooting.md#requests-are-slow",
	},
	"0.6.0": {
		"backup.md#copies-of-a-server", "safeguards.md", "setup.md", "troubleshooting.md#jobs-pile-up",
	},
	"0.7.0": {
		"maintenance.md#grow-a-single-server-into-a-cluster", "proxy.md", "safeguards.md#restore-without-shards",
		"troubleshooting.md#jobs-keep-failing", "troubleshooting.md#settings-differ",
	},
}

// TestPrintedPaths checks that a released program sends nobody to a page that is gone.
func TestPrintedPaths(t *testing.T) {
	for release, paths := range printedPaths {
		for _, path := range paths {
			file, anchor, _ := strings.Cut(path, "#")
			page, err := fs.ReadFile(repository, "docs/"+file)
			if err != nil {
				t.Errorf("%s names docs/%s; leave a page there that links to the new place: %v", release, path, err)
			} else if anchor != "" && !anchors(string(page))[anchor] {
				t.Errorf("%s names docs/%s: no such heading", release, path)
			}
		}
	}
}
