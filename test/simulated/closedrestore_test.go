//go:build integration

package simulated

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"weensydb/internal/sys/network"
	"weensydb/internal/testutil"
)

func TestRestoreClosesARunningCluster(t *testing.T) {
	t.Parallel()
	for name, shards := range map[string]int{"of one shard": 1, "of two shards": 2} {
		runScript(t, name, func(s script) {
			s.StartSharded(shards, 3)
			established, err := network.Default.Dial(s.t.Context(), s.Leader().Config.Memcache[0])
			must(s.t, err)
			defer established.Close()
			testutil.Talk(s.t, established, "get first1\r\n", "END\r\n")

			ctx, interrupt := context.WithCancel(s.t.Context())
			s.wantError(s.restoreWith(ctx, s.Follower(), firstBackup, interrupt), "canceled")
			for i := range firstBackup.items {
				io.WriteString(established, "get "+firstBackup.key(i)+"\r\n")
			}
			established.SetDeadline(time.Now().Add(time.Second))
			if reply, _ := io.ReadAll(established); strings.Contains(string(reply), "END") {
				s.t.Errorf("an established connection gets %.60q", reply)
			}
			for _, m := range s.Members {
				s.wantOutage(m)
			}
			s.restartAll()
			leader := s.restoringLeader(0)
			s.wantOutage(leader)

			must(s.t, s.restoreThrough(leader, secondBackup))
			s.wantError(s.restoreThrough(s.Follower(), firstBackup), "not empty")
			s.wantRestored(secondBackup, nil)
		})
	}
}
