package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil/clustertest"
)

func TestMalformedRestoreCalls(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.StartSharded(1, 1).Leader()
		begun, err := m.Admin().BeginRestore(t.Context(), admin.BackupSummary{})
		check(t, err)
		piece := func(fields, data string) string {
			return fmt.Sprintf(`{"restore":{"id":%d%s}}`, begun.ID, fields) + "\x00" + data
		}
		session := transport.Session{Dialer: transport.Dialer{Key: c.Key}, Addr: m.Peer}
		defer session.Close()
		for _, call := range []struct{ request, want string }{
			{"{}\x00data", "takes none"},
			{"\x00", "invalid request"},
			{piece(`,"lane":-1`, "x"), "no lane -1"},
			{piece(`,"lane":16`, "x"), "no lane 16"},
			{piece("", "nonsense"), "not a database record"},
		} {
			reply, err := session.Call(t.Context(), []byte(call.request), nil)
			if !strings.Contains(string(reply), call.want) {
				t.Errorf("%q: got %s and %v, want %q", call.request, reply, err, call.want)
			}
		}
		time.Sleep(time.Minute) // the node closes the idle connection
		_, err = session.Call(t.Context(), []byte("{}"), nil)
		check(t, err)
	})
}
