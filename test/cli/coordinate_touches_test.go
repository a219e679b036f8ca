package cli

import (
	"io"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

func TestShortTouchesOfEmbeddedDatabase(t *testing.T) {
	for setting, short := range map[string]bool{"yes": true, "no": false} {
		db := dbtest.Open(t, weensydb.Config{Dir: t.TempDir(), Memcache: []string{"127.0.0.1:0"}, ShortTouches: short})
		conn := testutil.Dial(t, db.MemcacheAddr())
		_, err := io.WriteString(conn, "set a 0 1000 1\r\nx\r\nstats settings\r\nquit\r\n")
		testutil.Must(t, err)
		replies, err := io.ReadAll(conn)
		if err != nil || !strings.Contains(string(replies), "STAT short_touches "+setting) {
			t.Errorf("short touches %t: got %q and %v", short, replies, err)
		}

		testutil.Must(t, db.Touch(t.Context(), "a", time.Hour))
		for event, err := range db.Watch(t.Context(), "a", weensydb.After(1)) {
			if err == nil && len(event.Changes) == 0 {
				continue
			}
			if err != nil || string(event.Changes[0].Item.Value) != "x" {
				t.Errorf("short touches %t: a watch gets %+v and %v", short, event, err)
			}
			break
		}
		o := clitest.Invoke(t, "", "watch", "--after", "1", "--count", "1", "--server", db.MemcacheAddr())
		if o.Code != 0 || o.Stdout != "2 PUT a \"x\"\n" {
			t.Errorf("short touches %t: %+v", short, o)
		}
	}
}
