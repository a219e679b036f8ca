package clitest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// OpenIn opens a database in dir and returns it with its memcache address.
func OpenIn(t *testing.T, dir string) (db *weensydb.DB, memcache string) {
	t.Helper()
	c := weensydb.Config{Weensy: []string{"127.0.0.1:0"}, Memcache: []string{"127.0.0.1:0"}, Dir: dir}
	if testing.Short() {
		c.SegmentSize = 4 << 20
	}
	db = dbtest.Open(t, c)
	return db, db.MemcacheAddr()
}

// AllKinds stores an item of each kind.
func AllKinds(t *testing.T, memcache string) {
	t.Helper()
	conn := testutil.Dial(t, memcache)
	defer conn.Close()
	big := strings.Repeat("\x00\xffbinary", 100_000)
	for _, step := range [][2]string{
		{"set plain 7 0 5\r\nhello\r\n", "STORED\r\n"},
		{"set empty 0 0 0\r\n\r\n", "STORED\r\n"},
		{"set text 4294967295 1000 8\r\na\"\\\n<é>\r\n", "STORED\r\n"},
		{"set far 0 2000000000 1\r\nf\r\n", "STORED\r\n"},
		{fmt.Sprintf("set big 0 0 %d\r\n%s\r\n", len(big), big), "STORED\r\n"},
		{"ms AP9r 1 b E99\r\n1\r\n", "HD\r\n"},
		{"ms stale 1 T900 E5\r\ns\r\n", "HD\r\n"},
		{"md stale I E77\r\n", "HD\r\n"},
		{"ms both 1 F3\r\nb\r\n", "HD\r\n"},
		{"md both I\r\n", "HD\r\n"},
		{"mg both\r\n", "HD X W\r\n"},
		{"mg won N0\r\n", "HD W\r\n"},
		{"ms soon 1 T800\r\nw\r\n", "HD\r\n"},
		{"mg soon R1000\r\n", "HD W\r\n"},
		{"set gone 0 0 1\r\nx\r\n", "STORED\r\n"},
		{"delete gone\r\n", "DELETED\r\n"},
	} {
		testutil.Talk(t, conn, step[0], step[1])
	}
}

// Kinds is the number of items that AllKinds leaves.
const Kinds = 10

// Exported returns the sorted lines of the items in an export.
func Exported(t *testing.T, addr string) []string {
	t.Helper()
	o := Invoke(t, "", "export", "--server", addr)
	if o.Code != exit.CodeOK || o.Stderr != "" {
		t.Fatalf("export: %d %s", o.Code, o.Stderr)
	}
	isMessage := func(line string) bool { return strings.HasPrefix(line, `{"kind":"message"`) }
	return slices.DeleteFunc(sortedLines(o.Stdout), isMessage)
}

func sortedLines(text string) []string {
	return slices.Sorted(slices.Values(strings.Split(strings.TrimSuffix(text, "\n"), "\n")))
}

// Open opens a database in a temporary directory and returns its two addresses.
func Open(t *testing.T) (weensy, memcache string) {
	t.Helper()
	db, memcache := OpenIn(t, t.TempDir())
	return db.WeensyAddr(), memcache
}

// ItemID matches the item ID in a reply.
var ItemID = regexp.MustCompile(` #\d+`)

// Small returns the configuration of a database with small log segments and a fixed
// clock.
func Small(dir string) weensydb.Config {
	return weensydb.Config{
		Memcache: []string{"127.0.0.1:0"}, Dir: dir, MaxItemSize: 1 << 10, SegmentSize: 16 << 10,
		Now: func() time.Time { return time.Date(2026, 1, 2, 3, 4, 5, 678e6, time.UTC) },
	}
}
