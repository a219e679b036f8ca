//go:build unix

package node

import (
	"os"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

func TestIdleNodeEndsWithoutItsDirectory(t *testing.T) {
	root := t.TempDir()
	n := start(t, Config{ID: "1", Nodes: addresses(t, "unix", 2), Dir: root + "/a//b/"})
	must(t, os.Rename(root+"/a", root+"/moved"))
	testutil.Eventually(t, "the node ends", func() bool { return n.Life().Err() != nil })
	if err := n.Close(); err == nil || !strings.Contains(err.Error(), root) {
		t.Errorf("Close: %v", err)
	}
}
