package repository

import (
	"io/fs"
	"strings"
	"testing"
)

// printedPaths are the pages under docs that the last release names in its help, laboratory, systemd unit,
// configuration file, alert rules, chart or benchmark report.
var printedPaths = []string{
	"backup.md", "backup.md#copies-of-a-server", "cluster.md", "cluster.md#rotate-the-key", "configuration.md#memory",
	"install.md", "kubernetes.md", "lab-server.md", "lab-writing.md", "laboratory.md", "laboratory.md#model-checking",
	"locks.md", "maintenance.md#grow-a-single-server-into-a-cluster", "maintenance.md#move-a-single-server",
	"maintenance.md#move-to-new-machines", "maintenance.md#remove-a-shard", "maintenance.md#renew-the-certificates",
	"maintenance.md#restart-the-nodes", "maintenance.md#upgrade", "monitoring.md", "operations.md#slow-clients",
	"operations.md#stuck-prepared-transactions", "production.md", "proxy.md", "safeguards.md",
	"safeguards.md#restore-without-shards", "security.md", "setup.md", "setup.md#replace-the-secrets",
	"setup.md#set-up-by-hand", "sharing.md", "sizing.md", "troubleshooting.md#a-disk-died",
	"troubleshooting.md#a-disk-is-full", "troubleshooting.md#backups-fail", "troubleshooting.md#jobs-keep-failing",
	"troubleshooting.md#jobs-pile-up", "troubleshooting.md#memory-is-full", "troubleshooting.md#requests-are-slow",
	"troubleshooting.md#settings-differ",
}

// TestPrintedPaths checks that the last release sends nobody to a page that is gone.
func TestPrintedPaths(t *testing.T) {
	for _, path := range printedPaths {
		file, anchor, _ := strings.Cut(path, "#")
		page, err := fs.ReadFile(repository, "docs/"+file)
		if err != nil {
			t.Errorf("the last release names docs/%s: %v", path, err)
		} else if anchor != "" && !anchors(string(page))[anchor] {
			t.Errorf("the last release names docs/%s: no such heading", path)
		}
	}
}
