//go:build linux

package cluster

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil/clitest"
)

func TestBackupWhenAllDisksAreFull(t *testing.T) {
	t.Parallel()
	b := startTestbed(t, shortTimeout(), mountSmallDisk)
	db, value := b.client(), make([]byte, 200<<10)
	rand.Read(value)
	const items = 15 // more than a streamed backup buffers
	for i := range items {
		b.await("a write", func() bool { return db.Set(t.Context(), fmt.Sprint("k", i), value) == nil })
	}
	for _, n := range b.nodes {
		n.takeSpace()
	}
	file, dir := filepath.Join(t.TempDir(), "backup"), t.TempDir()
	b.await("a backup", func() bool { return clitest.Invoke(t, "", "backup", "--server", b.addresses(), file).Code == 0 })
	if !slices.ContainsFunc(b.nodes, func(n *node) bool { return strings.Contains(n.output(), "no space left") }) {
		t.Fatal("the snapshot found space on a disk")
	}
	if r := clitest.Invoke(t, "", "restore", file, dir); r.Code != 0 {
		t.Fatalf("restore: %+v", r)
	}
	restored, err := weensydb.Open(weensydb.Config{Dir: dir, Memory: memory})
	check(t, err)
	defer restored.Close()
	for i := range items {
		if item, err := restored.Get(t.Context(), fmt.Sprint("k", i)); err != nil || !bytes.Equal(item.Value, value) {
			t.Fatalf("item %d is not restored: %v", i, err)
		}
	}
}
