package server_test

import (
	"fmt"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/wire"
)

// converse checks the replies to requests, both with \n for each line end.
func (c *conn) converse(t *testing.T, requests, replies string) {
	t.Helper()
	c.ask(t, strings.ReplaceAll(requests+"\n", "\n", "\r\n"), strings.ReplaceAll(replies+"\n", "\n", "\r\n"))
}

func TestListPages(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	root, c := db.as(t, "root"), db.as(t, "a")
	root.converse(t, "ms a 0\n\nms a:1 1 F7\nx\nms a:2 0\n\nms YTozIA== 0 b\n\nms b:1 0\n\nms * 0\n", "HD\nHD\nHD\nHD\nHD\nHD")
	root.converse(t, "list * limit 1\nlist Kg== b", "ITEM * 0 0 6 -1\nMORE *\nITEM * 0 0 6 -1\nEND")
	const one, two, three = "ITEM a:1 7 1 2 -1\n", "ITEM a:2 0 0 3 -1\n", "ITEM YTozIA== 0 0 4 -1 b\n"
	for _, step := range [][2]string{
		{"list a:", one + two + three + "END"},
		{"list a: limit 2\nlist a: after a:2", one + two + "MORE a:2\n" + three + "END"},
		{"list a: limit 1 reverse\nlist YTo= before YTozIA== reverse b", three + "MORE YTozIA== b\n" + two + one + "END"},
		{"list a: before a:3 values", "ITEM a:1 7 1 2 -1 v\nx\nITEM a:2 0 0 3 -1 v\n\nEND"},
		{"list a: after * before z", one + two + three + "END"}, // The bounds do not widen the prefix.
		{"list a: after a:2 before a:1\nlist a: after b", "END\nEND"},
		{"list *\nlist a after a:\nlist Yjo= b", strings.Repeat(wire.ErrDenied+"\n", 2) + wire.ErrDenied},
		{"begin\nlist a:\nabort", "OK\n" + wire.ErrTransaction + "\nOK"},
	} {
		c.converse(t, step[0], step[1])
	}
	long := strings.Repeat("x", 251)
	for _, args := range []string{
		"", "a: after", "a: limit", "a: limit 0", "a: limit -1", "a: limit 2147483648", "a: 5", "a: after a after b", "a: b",
		"YTo= before = b", "a:" + long, "a: after " + long, "YTo= after " + strings.Repeat("YTox", 84) + " b",
	} {
		c.converse(t, "list "+args, wire.ErrListUsage)
	}
	c.converse(t, "protocol weensy\nLIST a: LIMIT 1", "OK\n"+one+"MORE a:1")
}

func TestListWaitsForAHeldValue(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	root, c := db.as(t, "root"), db.as(t, "a")
	root.converse(t, "ms a:1 0\n\nms a:2 0\n\nbegin\ndelete a:2\nprepare t", "HD\nHD\nOK\nQUEUED\nDELETED\nPREPARED #3")
	c.converse(t, "list a: after a:1\nlist a: values", "ITEM a:2 0 0 2 -1\nEND\nITEM a:1 0 0 1 -1 v\n\nMORE a:1")
	c.send(t, "list a: after a:1 values\r\nmn\r\n")
	root.converse(t, "nowait\nlist a: after a:1 values\nmn", "OK\n"+wire.ErrHeld+"\nMN")
	root.send(t, "commit t\r\n")
	c.expect(t, "END\r\nMN\r\n")
}

func TestListBoundsItsReply(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.Memory, c.Durability = 256<<20, weensydb.DurabilityNone })
	c, value := dial(t, db.MemcacheAddr()), strings.Repeat("v", 1_000_000)
	for i := range 3 {
		c.converse(t, fmt.Sprintf("ms k%d 1000000\n%s", i, value), "HD")
	}
	item := func(i int) string { return fmt.Sprintf("ITEM k%d 0 1000000 %d -1 v\n%s\n", i, i+1, value) }
	c.converse(t, "list k values", item(0)+"MORE k0")
	c.converse(t, "list k values limit 2147483647", item(0)+item(1)+"MORE k1")
}
