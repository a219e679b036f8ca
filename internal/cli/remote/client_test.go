package remote

import (
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestAlive(t *testing.T) {
	addr, _ := clitest.Open(t)
	c, err := (Security{}).Dial(addr, testutil.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	if !c.Alive() {
		t.Error("a connection that nobody closed")
	}
	c.Conn.Close()
	c.Heard = time.Time{}
	if c.Alive() {
		t.Error("a closed connection")
	}
	c, err = Security{}.DialRaw(clitest.Script(t, "ERROR\r\n"), testutil.Timeout) // which closes afterwards
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	testutil.Eventually(t, "the close by the server is noticed", func() bool { return !c.Alive() })
	if c.Heard = time.Now().Add(time.Hour); !c.Alive() {
		t.Error("it is looked at right after a reply: each line of a script would take 20 ms")
	}
}
