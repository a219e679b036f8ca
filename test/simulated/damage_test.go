//go:build integration

package simulated

import (
	"bytes"
	"path"
	"strings"
	"testing"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// A member with a flipped bit in a file refuses to start, and joins again with an empty directory.
func TestDamagedMemberJoinsAgain(t *testing.T) {
	for _, extension := range []string{".log", ".snap"} {
		t.Run(extension, func(t *testing.T) {
			t.Parallel()
			clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				c.LogLimit = 64 << 10
				m, marker := c.Start(3).Members[2], []byte("a value to find")
				db := dbtest.Connect(t, client.Config{Addr: c.Members[0].Config.Memcache[0]})
				must(t, db.Set(t.Context(), "key", marker))
				testutil.Eventually(t, "the member has the item", func() bool { return m.Status().Items == 1 })
				m.Stop()
				names, err := m.Disk.List()
				must(t, err)
				damaged := "no file"
				for _, name := range names {
					content := m.Disk.Content(name)
					at := bytes.Index(content, marker)
					if extension == ".snap" {
						at = len(content) / 2
					}
					if path.Ext(name) == extension && at >= 0 {
						content[at] ^= 1
						m.Disk.SetContent(name, content)
						damaged = name
					}
				}
				err = m.TryStart(c.Key)
				if err == nil || !strings.Contains(err.Error(), damaged) || !strings.Contains(err.Error(), "join the cluster again") {
					t.Fatalf("the start with damage in %s: %v", damaged, err)
				}
				m.ReplaceDisk()
				m.Start()
				c.AwaitVoters(3)
				if items := m.Status().Items; items != 1 {
					t.Errorf("the new member has %d items", items)
				}
			})
		})
	}
}
