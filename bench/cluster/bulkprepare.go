//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

func (b *benchmark) backupFile() string { return filepath.Join(b.dir, "items.backup") }
func (b *benchmark) archiveDir() string { return filepath.Join(b.dir, "archive") }
func (b *benchmark) dumpFile() string   { return filepath.Join(b.dir, "items.rdb") }

// prepareBulk writes the files that all rounds start from.
func (b *benchmark) prepareBulk(ctx context.Context) error {
	fmt.Fprintln(b.progress, "preparing the data")
	if b.withValkey {
		if err := b.prepareDump(ctx); err != nil {
			return err
		}
	}
	if b.withOurs {
		return b.prepareBackup(ctx)
	}
	return nil
}

func (b *benchmark) prepareDump(ctx context.Context) (err error) {
	v := &bulkValkey{group: b.newGroup("valkey", "origin"), b: b}
	defer v.stop(&err)
	if err := v.addNodes(1); err != nil {
		return err
	}
	n := v.nodes[0]
	if err := v.launch(ctx, n); err != nil {
		return err
	}
	if err := b.data.store(ctx, n, &respSyntax, original); err != nil {
		return err
	}
	if _, err := askValkey(n, "SAVE"); err != nil {
		return err
	}
	return os.Rename(filepath.Join(n.dir, "dump.rdb"), b.dumpFile())
}

// prepareBackup writes the backup and any archive. It prefers the baseline, whose files both programs can read.
func (b *benchmark) prepareBackup(ctx context.Context) (err error) {
	w := b.newBulkWeensy(b.newGroup("weensydb", "origin"), b.baseline)
	defer w.stop(&err)
	n, err := w.add()
	if err != nil {
		return err
	}
	if err := w.serveAlone(ctx, n, "--durability", "interval", "--retain-log", w.memory); err != nil {
		return err
	}
	if err := b.data.store(ctx, n, &memcacheSyntax, original); err != nil {
		return err
	}
	if err := w.command(ctx, "backup", b.backupFile(), "--server", n.client); err != nil {
		return err
	}
	if slices.ContainsFunc(b.bulkCases, func(c *bulkCase) bool { return c.row.path == archivePath }) {
		return w.prepareArchive(ctx, n)
	}
	return nil
}

// prepareArchive archives a base of a server, and then a log that overwrites every item.
func (w *bulkWeensy) prepareArchive(ctx context.Context, server *node) error {
	archiver, err := w.add()
	if err != nil {
		return err
	}
	archiver.args = []string{w.program, "archive", "run", w.b.archiveDir(), "--server", server.client, "--http", archiver.http}
	if err := w.start(archiver); err != nil {
		return err
	}
	if err := w.awaitArchived(ctx, server, archiver); err != nil {
		return err
	}
	if err := w.b.data.store(ctx, server, &memcacheSyntax, overwritten); err != nil {
		return err
	}
	return w.awaitArchived(ctx, server, archiver)
}

// awaitArchived waits until the present can be restored. That time advances quickly only while there are writes.
func (w *bulkWeensy) awaitArchived(ctx context.Context, server, archiver *node) error {
	now := float64(time.Now().UnixMilli()+1) / 1000
	firstKey := dataSet{1, w.b.data.size}
	return w.await(ctx, 100*time.Millisecond, func() error {
		if err := firstKey.store(ctx, server, &memcacheSyntax, overwritten); err != nil {
			return err
		}
		m, err := metricsOf(archiver)
		if err == nil && m["archive_restorable_timestamp_seconds"] < now {
			return errors.New("the archive is behind")
		}
		return err
	})
}
