package remote

import (
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestAlive(t *testing.T) {
	addr, _ := clitest.Open(t)
	c, err := Dial(addr, clitest.Patience)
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
	c, err = Dial(clitest.Script(t, "ERROR\r\n"), clitest.Patience) // which closes afterwards
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	testutil.Eventually(t, "the close by the server is noticed", func() bool { return !c.Alive() })
	if c.Heard = time.Now().Add(time.Hour); !c.Alive() {
		t.Error("it is looked at right after a reply: each line of a script would take 20 ms")
	}
}

func TestIncremented(t *testing.T) {
	for _, c := range []struct {
		value string
		delta uint64
		sum   uint64
		text  string
		ok    bool
	}{
		{"1", 2, 3, "3", true},
		{"99", 1, 100, "100", true},
		{"18446744073709551615", 2, 1, "1" + strings.Repeat(" ", 19), true},
		{"9 ", 1, 10, "10", true},
		{"007", 1, 8, "8  ", true},
		{"", 1, 0, "", false},
		{"x", 1, 0, "", false},
		{"-1", 1, 0, "", false},
		{"18446744073709551616", 1, 0, "", false},
	} {
		sum, text, ok := incremented([]byte(c.value), c.delta)
		if sum != c.sum || string(text) != c.text || ok != c.ok {
			t.Errorf("%q + %d = %d %q %v, want %+v", c.value, c.delta, sum, text, ok, c)
		}
	}
}
