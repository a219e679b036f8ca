package client_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/proxy"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// checkBackup stores items through cl, and finds them in its restored backup.
func checkBackup(t *testing.T, cl *client.Client) {
	t.Helper()
	const items = 20
	ctx, dir := t.Context(), t.TempDir()
	for i := range items {
		must(t, cl.Set(ctx, fmt.Sprint("key", i), nil))
	}
	must(t, cl.Snapshot(ctx))
	var backup bytes.Buffer
	must(t, cl.Backup(ctx, &backup))
	must(t, weensydb.Restore(ctx, dir, &backup))
	if stats, err := dbtest.Open(t, weensydb.Config{Dir: dir}).Stats(ctx); stats.Items != items {
		t.Errorf("restored %d items: %v", stats.Items, err)
	}
}

func TestBackup(t *testing.T) {
	db := openServer(t)
	checkBackup(t, openClient(t, db.MemcacheAddr()))
	checkBackup(t, openClient(t, db.WeensyAddr()))

	l := testutil.Listen(t)
	relay := proxy.New(proxy.Config{Memory: 64 << 20, MaxConns: 100, Logger: slog.New(slog.DiscardHandler)}).
		Serve(l, proxy.Target{Servers: db.MemcacheAddr(), Timeout: longWait})
	t.Cleanup(func() { relay.Close(context.Background()) })
	checkBackup(t, openClient(t, l.Addr().String()))
}

func TestBackupOfShardsThroughFollower(t *testing.T) {
	testutil.Heavy(t)
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 3)
		checkBackup(t, openClient(t, c.FollowerOf(1).Config.Memcache[0]))
		cl := openClient(t, c.MemcacheAddrs())
		c.LeaderOf(0).Kill()
		must(t, cl.Backup(t.Context(), io.Discard))
	})
}

func TestBackupIsRefused(t *testing.T) {
	cache := dbtest.OpenUnsynced(t, weensydb.Config{Cache: true})
	closed := openClient(t, cache.MemcacheAddr())
	must(t, closed.Close())
	s := openSecured(t)
	for want, cl := range map[error]*client.Client{
		client.ErrNoLog: openClient(t, cache.MemcacheAddr()), client.ErrClosed: closed,
		client.ErrDenied: openWith(t, s.config("alice")),
	} {
		var backup bytes.Buffer
		dbtest.WantError(t, cl.Backup(t.Context(), &backup), "Backup", "", want)
		dbtest.WantError(t, cl.Snapshot(t.Context()), "Snapshot", "", want)
		if backup.Len() > 0 {
			t.Errorf("%v after %d bytes", want, backup.Len())
		}
	}
}

func TestBackupReplies(t *testing.T) {
	db := openServer(t)
	for _, c := range []struct{ reply, written, err string }{
		{"PROGRESS\r\nPROGRESS\r\nBACKUP 1 3\r\nabc\r\n", "abc", ""},
		{"BACKUP 1 5\r\nabc", "abc", "only 3 of 5 bytes"},
		{"BACKUP 1 2\r\nabc\r\n", "ab", "unexpected data"},
		{"BACKUP 1 18446744073709551615\r\n", "", "reply"},
		{"SNAPSHOT 1 3\r\n", "", "reply"},
		{"SERVER_ERROR no snapshot: why\r\n", "", "no snapshot: why"},
	} {
		var written strings.Builder
		err := openClient(t, answerBackup(t, db, func(to io.Writer) { io.WriteString(to, c.reply) })).Backup(t.Context(), &written)
		if written.String() != c.written || (err == nil) != (c.err == "") || !strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%q: wrote %q: %v", c.reply, &written, err)
		}
	}
}

func TestBackupFromStalledServer(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cl := openClient(t, answerBackup(t, openServer(t), func(to io.Writer) {
		io.WriteString(to, "BACKUP 1 5\r\nabc")
		cancel()
		<-t.Context().Done()
	}))
	if err := cl.Backup(ctx, io.Discard); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// answerBackup relays requests to db. For a backup, it calls answer instead and closes the connection.
func answerBackup(t *testing.T, db *weensydb.DB, answer func(io.Writer)) (addr string) {
	return testutil.Serve(t, func(near net.Conn) {
		far, err := net.Dial("tcp", db.MemcacheAddr())
		if err != nil {
			return
		}
		defer far.Close()
		go io.Copy(near, far)
		for lines := bufio.NewScanner(near); lines.Scan(); {
			if strings.HasPrefix(lines.Text(), "backup") {
				answer(near)
				return
			}
			fmt.Fprintf(far, "%s\r\n", lines.Text())
		}
	})
}
