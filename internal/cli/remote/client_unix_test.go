//go:build unix

package remote

import (
	"os"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestAliveAfterAStall(t *testing.T) {
	db, addr := clitest.OpenIn(t, t.TempDir())
	c, err := (Security{}).Dial(addr, testutil.Timeout)
	testutil.Must(t, err)
	defer c.Close()
	testutil.Must(t, db.Close())
	c.Heard = time.Time{}
	testutil.Eventually(t, "the close by the server is noticed", func() bool {
		c.Conn.Receive = func([]byte) (int, error) { // The deadline has passed before the first read.
			c.Conn.Receive = nil
			return 0, os.ErrDeadlineExceeded
		}
		return !c.Alive()
	})
}
