package server_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func TestDeletePrefix(t *testing.T) {
	t.Parallel()
	for _, cache := range []bool{false, true} {
		db := openWithUsers(t, func(c *weensydb.Config) {
			if c.Cache, c.Durability = cache, weensydb.DurabilityAlways; cache {
				c.Dir = ""
			}
		})
		c, usage := db.as(t, "a"), wire.ErrDeletePrefixUsage
		for _, step := range [][2]string{
			{"ms a:1 0\n\nms a:12 0\n\nms a:2 0\n\nms a:13 0 T-1\n\ndelete_prefix a:1\nmg a:12\nmg a:2", "HD\nHD\nHD\nHD\nDELETED 2\nEN\nHD"},
			{"delete_prefix a: noreply\nms a:3 0\n\nmg a:2\nmg a:3", "HD\nEN\nHD"},
			{"delete_prefix", usage}, {"delete_prefix  noreply", usage}, {"delete_prefix a: 3", usage}, {"delete_prefix = b", usage},
			{"delete_prefix a:" + strings.Repeat("x", 249), usage}, {"delete_prefix " + strings.Repeat("YTox", 84) + " b", usage},
			{"delete_prefix a", wire.ErrDenied},
			{"begin\ndelete_prefix a:\nabort", "OK\n" + wire.ErrTransaction + "\nOK"},
			{"protocol weensy\ndelete_prefix a: 3\ndelete_prefix YTo= b", "OK\n" + usage + "\nDELETED 1"},
		} {
			c.ask(t, strings.ReplaceAll(step[0]+"\n", "\n", "\r\n"), strings.ReplaceAll(step[1]+"\n", "\n", "\r\n"))
		}
		c = db.as(t, "a")
		c.send(t, "ms a:1 0\r\n\r\ndelete_prefix a:\r\n")
		c.Conn.(*net.TCPConn).CloseWrite()
		c.expect(t, "HD\r\nDELETED 1\r\n")
		c.expectEOF(t)
	}
}

func TestDeletePrefixIsWatched(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	c, watcher := db.as(t, "a"), db.as(t, "a")
	c.ask(t, "ms a:1 0\r\n\r\n", "HD\r\n")
	watcher.ask(t, "watch prefix a:\r\n", "WATCHING 1\r\n")
	c.ask(t, "delete_prefix a:\r\n", "DELETED 1\r\n")
	watcher.expectWatch(t, "EVENT 2 1", "DELETE a:1")
}

func TestDeletePrefixWithHeldKeys(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	root := db.as(t, "root")
	// stall returns a client that has deleted the first of three keys with a prefix, and waits for the second.
	stall := func(user, prefix string) *conn {
		for i := range 3 {
			root.ask(t, fmt.Sprintf("ms %s%d 0\r\n\r\n", prefix, i), "HD\r\n")
		}
		var keys []string // in the order of the scan
		for item := range db.All(t.Context(), prefix) {
			keys = append(keys, item.Key)
		}
		root.ask(t, "begin\r\nmg "+keys[1]+"\r\nprepare "+prefix+"\r\n", "OK\r\nQUEUED\r\nHD\r\n")
		root.firstLine(t, "")
		c := db.as(t, user)
		c.send(t, "delete_prefix "+prefix+"\r\n")
		testutil.Eventually(t, "the first key is deleted", func() bool { return root.firstLine(t, "mg "+keys[0]+"\r\n") == "EN\r\n" })
		return c
	}
	patient, revoked, last := stall("a", "a:"), stall("b", "b:"), stall("app", "c:")
	root.ask(t, "nowait\r\ndelete_prefix a:\r\ndelete_prefix other\r\n", "OK\r\n"+wire.ErrHeld+"\r\nDELETED 0\r\n")

	root.ask(t, "abort a:\r\n", "OK\r\n")
	patient.expect(t, "DELETED 3\r\n")

	db.reloadUsers(t, testUsers[0], testUsers[1], "b secret read b:")
	revoked.in.WriteTo(io.Discard) // until the server closes it
	root.ask(t, "abort b:\r\n", "OK\r\n")
	// The delete of the second key was in flight, and the abort can overtake its cancellation.
	if left := root.firstLine(t, "delete_prefix b:\r\n"); left != "DELETED 2\r\n" && left != "DELETED 1\r\n" {
		t.Errorf("after a revoked deletion: %q", left)
	}

	var closing sync.WaitGroup
	closing.Go(func() { db.Close() })
	last.expect(t, "SERVER_ERROR shutting down after deleting 1\r\n")
	for _, c := range []*conn{root, patient, revoked, last} {
		c.Close()
	}
	closing.Wait()
}

func TestDeletionOfAClosedConnectionWaitsForNoKey(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	root, attended, closed := db.as(t, "root"), db.as(t, "a"), db.as(t, "a")
	root.ask(t, "ms a:1 0\r\n\r\nbegin\r\nmg a:1\r\nprepare t\r\n", "HD\r\nOK\r\nQUEUED\r\nHD\r\n")
	root.firstLine(t, "")
	attended.send(t, "delete_prefix a:\r\n")
	closed.send(t, "delete_prefix a:\r\n")
	closed.Conn.(*net.TCPConn).CloseWrite()
	closed.expect(t, wire.ErrHeld+"\r\n")
	root.ask(t, "abort t\r\n", "OK\r\n")
	attended.expect(t, "DELETED 1\r\n")
}
