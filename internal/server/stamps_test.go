package server_test

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/base/stamp"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

// A stamper is a connection that has been offered stamps.
type stamper struct {
	*conn
	t        *testing.T
	identity uint64
	now      int64
}

func askForStamps(t *testing.T, c *conn) *stamper {
	t.Helper()
	s := &stamper{conn: c, t: t}
	line := c.firstLine(t, "protocol stamps\r\n")
	if _, err := fmt.Sscanf(line, "IDENTITY %x %x", &s.identity, &s.now); err != nil {
		t.Fatalf("the offer is %q", line)
	}
	return s
}

// stamp returns the stamp of the first write of a session.
func (s *stamper) stamp(session int, mode stamp.Mode) string {
	st := stamp.Stamp{Session: uint64(session), Batch: 1, Deadline: s.now + 600_000, Life: 600, Mode: mode}
	return string(st.Append(nil))
}

// replyTo returns all that the server sends for some text requests. A ~ in them stands for st.
func (s *stamper) replyTo(requests, st string) (reply string) {
	s.t.Helper()
	s.send(s.t, strings.ReplaceAll(requests, "~", st)+"protocol pooled\r\n")
	for !strings.HasSuffix(reply, wire.ErrFormat+"\r\n") {
		line, err := s.in.ReadString('\n')
		testutil.Must(s.t, err)
		reply += line
	}
	return strings.TrimSuffix(reply, wire.ErrFormat+"\r\n")
}

// frozenIn returns the settings of a database whose clock stands, so that its replies do not depend on the time.
func frozenIn(dir string) func(*weensydb.Config) {
	return func(c *weensydb.Config) {
		c.Dir, c.Durability, c.SegmentSize = dir, weensydb.DurabilityNone, 4<<20
		c.Now = func() time.Time { return time.Unix(1_900_000_000, 0) }
		c.Logger = slog.New(slog.DiscardHandler)
		c.Elapsed = func() time.Duration { return 0 }
	}
}

// Each request runs on the items n and v. The second column is a part of its reply.
var stampedWrites = [][2]string{
	{"~set v 3 0 1\r\nx\r\n", "STORED"},
	{"~add new 0 0 1\r\nx\r\n", "STORED"},
	{"~add v 0 0 1\r\nx\r\n", "NOT_STORED"},
	{"~replace none 0 0 1\r\nx\r\n", "NOT_STORED"},
	{"~cas v 0 0 1 1\r\nx\r\n", "EXISTS"},
	{"~append v 0 0 1\r\nx\r\n", "STORED"},
	{"~delete v\r\n", "DELETED"},
	{"~delete none\r\n", "NOT_FOUND"},
	{"~incr n 5\r\n", "15"},
	{"~decr v 5\r\n", "non-numeric"},
	{"~touch v 500\r\n", "TOUCHED"},
	{"~gats -1 v none n\r\n", "VALUE v 7 5"},
	{"~flush_all\r\n", "OK"},
	{"~flush_all 100\r\n", "OK"},
	{"~ms v 2 MA s c\r\nxy\r\n", "HD s7 c"},
	{"~ms new 2 MA N30 s c k\r\nxy\r\n", "HD s2 c"},
	{"~ms v 2 C1 I c\r\nxy\r\n", "HD c"},
	{"~ms v 2 E77 c\r\nxy\r\n", "HD c77"},
	{"~ma n t v c\r\n", "VA 2 t1000 c"},
	{"~ma n T50 t v\r\n", "VA 2 t50"},
	{"~ma new N20 J4 t v c\r\n", "VA 1 t20 c"},
	{"~md v I T5\r\n", "HD"},
	{"~md v C1\r\n", "EX"},
	{"~mg v t T-1 v f s h l c\r\n", "value"},
	{"~mg new N30 t s c\r\n", " W"},
	{"~mg v R2000 t f\r\n", " W"},
	{"protocol weensy\r\n~set new 1\r\nx\r\nprotocol memcache\r\n", "STORED #"},
	{"protocol weensy\r\n~delete v\r\nprotocol memcache\r\n", "DELETED #"},
	{"protocol weensy\r\n~exch v n\r\nprotocol memcache\r\n", "EXCHANGED #"},
	{"protocol weensy\r\n~cas n 2 1\r\n10x\r\nprotocol memcache\r\n", "STORED #"},
	{"begin\r\ngets v none\r\nincr n 1\r\nms new 1 c\r\nx\r\nmg new v c\r\nma n t v\r\n~commit\r\n", "COMMITTED #"},
	{"begin\r\ngets v\r\n~commit\r\n", "value"},
	{"begin\r\nincr n 1\r\nadd v 0 0 1\r\nx\r\n~commit\r\n", "ABORTED 2 NOT_STORED"},
	{"begin\r\nsend box 1\r\nx\r\ndelete v\r\n~commit\r\n", "SENT"},
	{"protocol weensy\r\nbegin\r\nset new 1\r\nx\r\nexch new v\r\n~commit\r\nprotocol memcache\r\n", "EXCHANGED #"},
}

// The items change between the copies, so that executing a copy would give another reply, or show in the items.
func TestEveryCopyGetsTheSameReply(t *testing.T) {
	const before = "flush_all\r\nset n 0 1000 2\r\n10\r\nset v 7 1000 5\r\nvalue\r\n"
	const after = "flush_all\r\nset n 0 0 1\r\n3\r\nset none 1 0 1\r\n4\r\nset new 2 0 1\r\n5\r\n"
	const state = "gets n v none new\r\nmg n t\r\nmg new t\r\nmailboxes\r\n"
	settings := frozenIn(t.TempDir())
	db := openWith(t, settings)
	first := askForStamps(t, dial(t, db.MemcacheAddr()))
	var replies []string
	for i, write := range stampedWrites {
		first.replyTo(before, "")
		replies = append(replies, first.replyTo(write[0], first.stamp(1+i, stamp.First)))
		if !strings.Contains(replies[i], write[1]) {
			t.Errorf("%q gets %q, which lacks %q", write[0], replies[i], write[1])
		}
	}
	first.replyTo(after, "")
	items := first.replyTo(state, "")

	for _, source := range []string{"memory", "the log", "a snapshot"} {
		if source == "a snapshot" {
			testutil.Must(t, db.Snapshot(t.Context()))
		}
		if source != "memory" {
			testutil.Must(t, db.Close())
			db = openWith(t, settings)
		}
		s := askForStamps(t, dial(t, db.MemcacheAddr()))
		for i, write := range stampedWrites {
			if strings.Contains(write[0], " none n") || strings.HasPrefix(write[0], "~mg new") || strings.Contains(write[0], "R2000") {
				continue // TestRepeatedReadKeepsItsWin
			}
			for _, mode := range []stamp.Mode{stamp.First, stamp.Resent, stamp.Cancel} {
				if got := s.replyTo(write[0], first.stamp(1+i, mode)); got != replies[i] {
					t.Errorf("from %s, %q gets %q, want %q", source, write[0], got, replies[i])
				}
			}
		}
		if got := s.replyTo(state, ""); got != items || s.identity != first.identity {
			t.Errorf("from %s, database %x has %q, want %x and %q", source, s.identity, got, first.identity, items)
		}
	}
}

func TestRepeatedReadKeepsItsWin(t *testing.T) {
	s := askForStamps(t, dial(t, openWith(t, frozenIn(t.TempDir())).MemcacheAddr()))
	s.ask(t, "set v 0 100 3\r\nold\r\n", "STORED\r\n")
	for _, mode := range []stamp.Mode{stamp.Lone, stamp.Resent} {
		s.ask(t, s.stamp(1, mode)+"mg new N30 v\r\n", "VA 0 W\r\n\r\n")
		s.ask(t, s.stamp(2, mode)+"mg v R200 v\r\n", "VA 3 W\r\nold\r\n")
		s.ask(t, "mg new\r\nmg v R200\r\n", "HD Z\r\nHD Z\r\n")
	}

	// A note has no value, so a copy reads the present one, but does not touch it.
	s.ask(t, s.stamp(3, stamp.Lone)+"gat 500 v\r\n", "VALUE v 0 3\r\nold\r\nEND\r\n")
	s.ask(t, "set v 0 7 3\r\nnew\r\n", "STORED\r\n")
	s.ask(t, s.stamp(3, stamp.Resent)+"gat 500 v\r\nmg v t\r\n", "VALUE v 0 3\r\nnew\r\nEND\r\nHD t7\r\n")
}

func TestOldCopyDoesNotWin(t *testing.T) {
	s := askForStamps(t, dial(t, openWith(t, frozenIn(t.TempDir())).MemcacheAddr()))
	s.ask(t, "set v 0 100 1\r\nx\r\nmd v I\r\n", "STORED\r\nHD\r\n")
	s.ask(t, s.stamp(2, stamp.Cancel)+"mg v R200\r\n", "HD X\r\n")
	late := fmt.Sprint(wire.ErrLate, s.now)
	s.now -= 600_001
	s.ask(t, s.stamp(1, stamp.Lone)+"mg v R200\r\nmg v\r\n", late+"\r\nHD X W\r\n")
}

func TestCopyOfOversizedSetRemovesNothing(t *testing.T) {
	db := openWith(t, func(c *weensydb.Config) { c.Evict, c.MaxItemSize = weensydb.EvictAny, 1024 })
	s := askForStamps(t, dial(t, db.MemcacheAddr()))
	oversized := "set k 0 0 2000\r\n" + strings.Repeat("x", 2000) + "\r\nmg k\r\n"
	s.ask(t, "set k 0 0 1\r\n1\r\n"+s.stamp(1, stamp.Lone)+oversized, "STORED\r\n"+wire.ErrTooLarge+"\r\nEN\r\n")
	s.ask(t, "set k 0 0 1\r\n2\r\n"+s.stamp(1, stamp.Resent)+oversized, "STORED\r\n"+wire.ErrTooLarge+"\r\nHD\r\n")
}

// The reply is undefined, but nothing may be executed, and the server must go on.
func TestStampOfAnotherRequest(t *testing.T) {
	db := openWith(t, frozenIn(t.TempDir()))
	s := askForStamps(t, dial(t, db.MemcacheAddr()))
	writes := append(slices.Clip(stampedWrites), [2]string{"begin\r\nnolimit\r\n~commit\r\n"}, [2]string{"begin\r\n~commit\r\n"},
		[2]string{"begin\r\nfence l 1\r\n~commit\r\n"}, [2]string{"begin\r\nack box 1 1\r\nget v\r\n~commit\r\n"})
	for i, first := range writes {
		s.replyTo("set n 0 1000 2\r\n10\r\nset v 7 1000 5\r\nvalue\r\ndelete new\r\n"+first[0], s.stamp(1+i, stamp.First))
		before := s.replyTo("gets n v new\r\n", "")
		for j, second := range writes {
			if (i+j)%testutil.Pick(3, 1) != 0 {
				continue
			}
			c := dial(t, db.MemcacheAddr())
			oneKey := strings.NewReplacer(" none n", "", "~", s.stamp(1+i, stamp.Resent))
			c.send(t, "protocol stamps\r\n"+oneKey.Replace(second[0])+"quit\r\n")
			io.Copy(io.Discard, c)
			c.Close()
		}
		if after := s.replyTo("gets n v new\r\n", ""); after != before {
			t.Errorf("the stamp of %q has changed %q to %q", first[0], before, after)
		}
	}
}

func TestBinaryStamps(t *testing.T) {
	c := dial(t, openWith(t, frozenIn(t.TempDir())).MemcacheAddr())
	exchange := func(st string, p packet.Packet) packet.Packet {
		c.send(t, st+packet.Requests(p))
		reply, err := packet.ReadReply(c.in)
		testutil.Must(t, err)
		return reply
	}
	s := new(stamper)
	fmt.Sscanf(exchange("", packet.Packet{Op: 0xe1}).Value, "IDENTITY %x %x", &s.identity, &s.now)
	writes := []packet.Packet{
		{Op: packet.Incr, Key: "n", Extras: packet.Counter(1, 5, 0)}, {Op: packet.Incr, Key: "n", Extras: packet.Counter(1, 5, 0)},
		{Op: packet.Append, Key: "n", Value: "0"}, {Op: packet.Touch, Key: "n", Extras: packet.Words(9)},
		{Op: packet.Delete, Key: "n"}, {Op: packet.Add, Key: "n", Extras: packet.Words(1, 0), Value: "x"},
	}
	var replies []packet.Packet
	for i, p := range writes {
		replies = append(replies, exchange(s.stamp(1+i, stamp.Lone), p))
	}
	for i, p := range writes {
		if got := exchange(s.stamp(1+i, stamp.Resent), p); got != replies[i] || got.Status != 0 {
			t.Errorf("%v gets %v, want %v", p, got, replies[i])
		}
	}
}

func TestRefusalsOfStamps(t *testing.T) {
	cache := dial(t, openServer(t, true).MemcacheAddr())
	cache.ask(t, "protocol stamps\r\n", wire.ErrStampsNoLog+"\r\n")
	cache.ask(t, new(stamper).stamp(1, stamp.Lone)+"delete k\r\n", "ERROR\r\n")

	db := openWith(t, frozenIn(t.TempDir()))
	s := askForStamps(t, dial(t, db.MemcacheAddr()))
	stalled := askForStamps(t, dial(t, db.MemcacheAddr()))
	stalled.send(t, s.stamp(1, stamp.Lone)+"set k 0 0 5\r\nab")
	s.ask(t, s.stamp(1, stamp.Cancel)+"set k 0 0 5\r\nabcde\r\n", wire.ErrWithdrawn+"\r\n")
	stalled.ask(t, "cde\r\nget k\r\n", wire.ErrWithdrawn+"\r\nEND\r\n")

	s.ask(t, s.stamp(2, stamp.Lone)+"set k 0 0 2000000\r\n"+strings.Repeat("x", 2000000)+"\r\n", wire.ErrTooLarge+"\r\n")
	late := fmt.Sprint(wire.ErrLate, s.now, "\r\n")
	s.now -= 600_001
	s.ask(t, s.stamp(3, stamp.Lone)+"delete k\r\n", late)
	s.ask(t, "begin\r\ndelete k\r\n"+s.stamp(4, stamp.Lone)+"commit\r\n", "OK\r\nQUEUED\r\nABORTED 1 "+late)
	s.now += 100 * 600_000
	s.ask(t, s.stamp(5, stamp.Resent)+"delete k\r\n", wire.ErrUndecided+wire.ErrForgotten+"\r\n")
}

func TestUsersHaveTheirOwnSessions(t *testing.T) {
	db := openWithUsers(t, nil)
	db.dial(t, db.MemcacheAddr()).ask(t, "protocol stamps\r\n", unauthenticated)
	a, b, reader := askForStamps(t, db.as(t, "a")), askForStamps(t, db.as(t, "b")), askForStamps(t, db.as(t, "reader"))
	if a.identity == b.identity {
		t.Error("a client could resend a write as another user")
	}
	a.ask(t, "set a:n 0 0 2\r\n41\r\n"+a.stamp(1, stamp.Lone)+"incr a:n 1\r\n", "STORED\r\n42\r\n")
	b.ask(t, a.stamp(1, stamp.Resent)+"incr a:n 1\r\n", wire.ErrUndecided+denied)
	b.ask(t, a.stamp(1, stamp.Resent)+"incr b:n 1\r\n", "NOT_FOUND\r\n")
	b.ask(t, a.stamp(2, stamp.Cancel)+"incr b:n 1\r\n", wire.ErrWithdrawn+"\r\n")
	a.ask(t, a.stamp(1, stamp.Resent)+"incr a:n 1\r\n"+a.stamp(2, stamp.Lone)+"incr a:n 1\r\n", "42\r\n43\r\n")

	// A user who may not write adds nothing to the log.
	const read = "begin\r\nget none\r\n~commit\r\n"
	before := reader.replyTo(read, reader.stamp(1, stamp.First))
	reader.replyTo("~mg none v\r\n", reader.stamp(2, stamp.Cancel))
	if after := reader.replyTo(read, reader.stamp(3, stamp.First)); after != before {
		t.Errorf("the position has changed from %q to %q", before, after)
	}
}
