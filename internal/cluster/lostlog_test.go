package cluster_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// TestLostLogSurvivesRestart: only the leader that had the node's acknowledgment knows of the loss,
// if the node cannot tell that it runs on a copy, as with one that 0.7.0 has written.
// It runs in real time, because only a real directory can be marked as damaged.
func TestLostLogSurvivesRestart(t *testing.T) {
	t.Parallel()
	c := clustertest.New(t, nil)
	c.ElectionTimeout = 10 * time.Second // far longer than a stall of the machine
	c.Start(3)
	m, older := c.Follower(), t.TempDir()
	m.Stop()
	check(t, os.CopyFS(older, os.DirFS(m.Config.Dir)))
	check(t, os.Remove(filepath.Join(older, "birth")))
	m.Start()
	set(t, dialMember(t, c.Leader()), "k", "v")
	position := c.Leader().Status().Position
	testutil.Eventually(t, "the follower has the write", func() bool { return m.Status().Position >= position })
	m.Stop()
	m.Config.Dir = older
	wantError(t, startAndFail(t, m, c.Key), "lost log entries")
	_, err := storage.Open(m.StorageOptions())
	wantError(t, err, "lost log entries")
}
