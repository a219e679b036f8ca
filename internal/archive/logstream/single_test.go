package logstream_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

func open(t *testing.T, c weensydb.Config) (db *weensydb.DB, addr string) {
	t.Helper()
	c.Memcache = []string{testutil.ReserveAddr(t)}
	return dbtest.OpenUnsynced(t, c), c.Memcache[0]
}

func TestStreamHasEveryRecordOnce(t *testing.T) {
	t.Parallel()
	config := weensydb.Config{Dir: t.TempDir(), Memory: 16 << 20}
	db, addr := open(t, config)
	r, w := follow(t, addr), newWriter(t, addr)
	w.setMany("small", 500, 100)
	w.set("largest", 1<<20-len("largest"))
	w.ask("lock l 1000", 1, "LOCKED")
	w.ask("flush_all", 1, "OK")
	r.catchUp(addr)
	r.wantOnce(w.keys)
	if len(r.records) < 503 || r.shardsWith(store.FlushIt)[0] != 1 {
		t.Fatalf("got %d records, with the flushes %v", len(r.records), r.shardsWith(store.FlushIt))
	}

	w.set("unread", 1)
	testutil.Must(t, db.Close())
	_, addr = open(t, config)
	testutil.Must(t, r.resume(addr))
	newWriter(t, addr).set("restarted", 1)
	r.catchUp(addr)
	r.wantOnce(append(w.keys, "restarted"))
}

func TestStatusSeparatesTheTimesOfRecords(t *testing.T) {
	t.Parallel()
	_, addr := open(t, weensydb.Config{})
	r, c := follow(t, addr), connect(t, addr)
	stop := newWriter(t, addr).keepWriting("k", 10)
	var all []logstream.Status
	for len(all) < 20 || all[len(all)-1].Position < 5 {
		status, err := c.Status()
		testutil.Must(t, err)
		all = append(all, status)
	}
	stop()
	r.catchUp(addr)
	for _, status := range all {
		if status.Clock < time.Now().Add(-time.Hour).UnixMilli() || status.RetainedLog <= 0 || len(status.Identity) != 16 {
			t.Fatalf("got the status %+v", status)
		}
		for _, record := range r.records {
			if record.position > status.Position && record.Now < status.Clock {
				t.Fatalf("record %d has the time %d, after the status %+v", record.position, record.Now, status)
			}
		}
	}
}

func TestOlderCopyIsAGap(t *testing.T) {
	t.Parallel()
	for _, writes := range []int{0, 10, 30} { // the copy ends before the cursor, at it, or after it
		config, older := weensydb.Config{Dir: t.TempDir()}, weensydb.Config{Dir: t.TempDir()}
		db, addr := open(t, config)
		newWriter(t, addr).setMany("both", 10, 10)
		testutil.Must(t, db.Close())
		testutil.Must(t, os.CopyFS(older.Dir, os.DirFS(config.Dir)))

		_, addr = open(t, config)
		r := follow(t, addr)
		newWriter(t, addr).setMany("lost", 10, 10)
		r.catchUp(addr)
		_, addr = open(t, older)
		newWriter(t, addr).setMany("other", writes, 10)
		wantError(t, r.resume(addr), logstream.ErrGap, "older copy")
	}
}

func TestAnotherDatabaseIsAGap(t *testing.T) {
	t.Parallel()
	_, first := open(t, weensydb.Config{})
	_, second := open(t, weensydb.Config{})
	wantError(t, follow(t, first).resume(second), logstream.ErrGap, "another database")
	_, err := connect(t, second).Watch(statusOf(t, first).Identity, nil)
	wantError(t, err, logstream.ErrGap, statusOf(t, second).Identity)
}

func TestStalledReaderHoldsNothingBack(t *testing.T) {
	t.Parallel()
	_, addr := open(t, weensydb.Config{Memory: 16 << 20, MaxItemSize: 256 << 10, SegmentSize: 1 << 20})
	r, w := follow(t, addr), newWriter(t, addr)
	testutil.Must(t, r.socket.(*net.TCPConn).SetReadBuffer(64<<10))
	for range 180 { // more than the socket's buffers and the log that is kept for an archiver
		w.set("k", 250<<10)
	}
	w.ask("snapshot", 1, "SNAPSHOT")
	wantError(t, r.resume(addr), logstream.ErrGap, "a snapshot has removed the records after 0")
}

func TestFullDatabaseStreams(t *testing.T) {
	t.Parallel()
	_, addr := open(t, weensydb.Config{Memory: 16 << 20, SegmentSize: 16 << 20})
	r, w := follow(t, addr), newWriter(t, addr)
	for reply := "STORED"; strings.HasPrefix(reply, "STORED"); {
		key := fmt.Sprint("k", len(w.keys))
		fmt.Fprintf(w.conn, "set %s 0 0 1000000\r\n%s\r\n", key, strings.Repeat("v", 1000000))
		reply, _ = w.in.ReadString('\n')
		w.keys = append(w.keys, key)
	}
	r.catchUp(addr)
	r.wantOnce(w.keys[:len(w.keys)-1])
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	wantRefusal := func(conn net.Conn, advice string) {
		t.Helper()
		c := logstream.New(conn, testutil.Timeout)
		_, err := c.Watch("", nil)
		wantError(t, err, logstream.ErrRefused, advice)
		_, err = c.Status()
		wantError(t, err, logstream.ErrRefused, advice)
	}
	_, cache := open(t, weensydb.Config{Cache: true})
	wantRefusal(dial(t, cache), "a cache")

	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: authtest.File(t, "app secret read,write")})
	testutil.Must(t, err)
	_, guarded := open(t, weensydb.Config{Security: security})
	wantRefusal(dial(t, guarded), "login")
	conn := dial(t, guarded)
	testutil.Talk(t, conn, "auth app secret\r\n", "OK\r\n")
	wantRefusal(conn, "admin right")

	wantRefusal(dial(t, replying(t, strings.Repeat(wire.ErrUnknown+"\r\n", 2))), "too old")

	_, noDumps := open(t, weensydb.Config{DisableDump: true})
	_, err = connect(t, noDumps).Watch("", nil)
	wantError(t, err, logstream.ErrRefused, "dumps")
}

func TestRequestsEndOnlyTheirOwnStream(t *testing.T) {
	t.Parallel()
	_, addr := open(t, weensydb.Config{})
	r, oversized, w := follow(t, addr), dial(t, addr), newWriter(t, addr)
	fmt.Fprintf(oversized, "watch log after 0 %s\r\n", strings.Repeat("A", 2*wire.MaxLine))
	if reply, _ := io.ReadAll(oversized); bytes.Contains(reply, []byte("PAGE")) { // the server may reset the connection
		t.Errorf("an oversized request got %q", reply)
	}
	w.ask("watch log\r\nmn", 3, "END")
	w.ask("version", 1, "MN")
	newWriter(t, addr).set("k", 1)
	r.catchUp(addr)
	r.wantOnce([]string{"k"})
}

// replying starts a server that sends reply and then nothing more.
func replying(t *testing.T, reply string) (addr string) {
	return testutil.Serve(t, func(conn net.Conn) {
		io.WriteString(conn, reply)
		conn.(*net.TCPConn).CloseWrite()
		io.Copy(io.Discard, conn)
	})
}

func TestMalformedPagesAreErrors(t *testing.T) {
	t.Parallel()
	const proof = "AQEAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
	for _, page := range []string{
		"", "PAGE 6", "PAGE 6 99999999999999 " + proof + "\r\nshort", "PAGE 4 0 " + proof + "\r\n\r\n", "PAGE 6 0 !\r\n\r\n",
		"PAGE 6 4 " + proof + "\r\n\x07\x00\x01x\r\n", "PAGE 6 4 " + proof + "\r\n\x05\x00\x01x\r\n",
		"PAGE 6 4 " + proof + "\r\n\x06\x00\x09x\r\n", "PAGE 6 0 " + proof + "\r\nmore\r\n", strings.Repeat("x", 1<<20),
	} {
		c := connect(t, replying(t, "PAGE 5 0 "+proof+"\r\n\r\n"+page))
		_, err := c.Watch("", nil)
		testutil.Must(t, err)
		if _, err := c.Next(); err == nil || errors.Is(err, io.EOF) || errors.Is(err, logstream.ErrGap) {
			t.Errorf("%.60q: got the error %v", page, err)
		}
	}
}

func TestBackupEndsOnlyAfterItsLastByte(t *testing.T) {
	t.Parallel()
	db, addr := open(t, weensydb.Config{})
	newWriter(t, addr).setMany("k", 10, 10)
	end, err := db.Position(t.Context())
	testutil.Must(t, err)
	read := func(c *logstream.Conn) ([]byte, error) {
		position, body, err := c.Backup()
		if err != nil || position != end {
			t.Fatalf("got the position %d and the error %v", position, err)
		}
		return io.ReadAll(body)
	}
	c := connect(t, addr)
	backup, err := read(c)
	testutil.Must(t, err)
	_, _, err = wal.ReadSnapshot(bytes.NewReader(backup), "backup", 1, func([]byte) error { return nil })
	testutil.Must(t, err)
	_, err = c.Status()
	testutil.Must(t, err)

	for _, size := range []int{len(backup), 0} {
		reply := fmt.Sprintf("BACKUP %d %d\r\n%s\r\n", end, size, backup)
		for _, missing := range []int{0, 1, 2, 3, len(backup) / 2, len(backup) + 2} {
			got, err := read(connect(t, replying(t, reply[:len(reply)-missing])))
			if (err == nil) != (missing == 0) || err == nil && !bytes.Equal(got, backup) {
				t.Errorf("size %d without %d bytes: got %d bytes and the error %v", size, missing, len(got), err)
			}
		}
	}
}
