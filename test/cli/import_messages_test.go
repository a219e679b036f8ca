package cli

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// backupWith returns a backup of a database whose mailbox a:box has these messages.
func backupWith(t *testing.T, bodies []string) string {
	config := weensydb.Config{Dir: t.TempDir(), Memory: 512 << 20, MaxItemSize: 16 << 20, Memcache: []string{"127.0.0.1:0"}}
	db := dbtest.Open(t, config)
	for batch := range slices.Chunk(bodies, 1+len(bodies)/10) {
		check(t, db.Update(t.Context(), nil, func(tx *weensydb.Tx) error {
			for _, body := range batch {
				check(t, tx.Send("a:box", []byte(body)))
			}
			return nil
		}))
	}
	return backupOf(t, db.MemcacheAddr())
}

func numbered(count, size int) (bodies []string) {
	for n := range count {
		bodies = append(bodies, fmt.Sprintf("%0*d", size, n))
	}
	return bodies
}

func TestImportMessagesKeepsOrderAndDelays(t *testing.T) {
	t.Parallel()
	_, source := clitest.Open(t)
	bodies := append(numbered(600, 20), "", "\r\ncommit\r\n\xff")
	long := strings.Repeat("n", 250)
	script := "set k v\nsend late 1 --delay 1h\nsend " + long + " 2\nsend " + long[1:] + "m 3\n"
	clitest.Succeed(t, script, "txn", "--server", source)
	var sends []string
	for _, body := range bodies {
		sends = append(sends, fmt.Sprintf("send box %d\r\n%s", len(body), body))
	}
	clitest.Ask(t, source, append(sends, "take box 600000")...)
	backup := backupOf(t, source)
	for name, open := range map[string]func(*testing.T) string{
		"server": func(t *testing.T) string { return openSmall(t, nil) },
		"follower": func(t *testing.T) string {
			return clustertest.StartCalm(t, 3, nil).Follower().Config.Memcache[0]
		},
		"shards": func(t *testing.T) string {
			return clustertest.StartSharded(t, 2, 1, nil).LeaderOf(1).Config.Memcache[0]
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := open(t)
			for _, step := range [][2]string{
				{"", "605 left out: messages\nweensydb: only if the mailboxes were lost too, add --messages; " +
					"it repeats all jobs of the backup\n"},
				{"--messages --dry-run", "605 messages would be imported\n"},
				{"--messages --prefix la", "1 message imported\n604 messages left out: without the prefix\n"},
				{"--messages", "604 messages imported\n1 message left out: imported before"},
				{"--messages", "0 messages imported\n605 messages left out: imported before"},
				{"--messages --dry-run", "0 messages would be imported\n"},
				{"--messages --import-id 2 --prefix n", "repeats the jobs that were finished after the backup"},
			} {
				expectText(t, exit.CodeOK, step[1], backup, strings.Fields("import --server "+target+" "+step[0])...)
			}
			wantBodies(t, target, "box", bodies...)
			wantBodies(t, target, long, "2", "2")
			wantBodies(t, target, long[1:]+"m", "3", "3")
			if late := peekAll(t, target, "late"); len(late) != 1 || late[0].Delay < 3000_000 || late[0].Delay > 3600_000 {
				t.Errorf("the delayed messages are %+v", late)
			}
			says(t, exit.CodeOK, fmt.Sprintf("box %d 0 ", len(bodies)), "mailboxes", "--server", target)
		})
	}
}

func TestImportMessagesNeedsAFile(t *testing.T) {
	t.Parallel()
	_, target := clitest.Open(t)
	for flags, want := range map[string]string{
		"--messages --from-memcached unix:other": "needs a backup",
		"--import-id 2":                          "needs --messages",
	} {
		expectText(t, exit.CodeUsage, want, `{"key":"k","value":"v"}`, strings.Fields("import --server "+target+" "+flags)...)
	}
	says(t, exit.CodeRefused, "NOT_FOUND", "get", "k", "--server", target)
}

func TestImportMessagesExceedsLimitsOnlyForAnAdmin(t *testing.T) {
	t.Parallel()
	users := authtest.File(t, "app s3cret read,write a:", "other s3cret read,write b:", "admin s3cret read,write,admin")
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: users})
	check(t, err)
	target, password := openSmall(t, security), clitest.InputFile(t, testPassword)
	backup := backupWith(t, numbered(700, 10<<10))
	run := func(code int, want, user, command string) {
		t.Helper()
		args := append(strings.Fields(command), "--server", target, "--user", user, "--password-file", password)
		expectText(t, code, want, backup, args...)
	}
	run(exit.CodeRefused, "700 messages not imported", "other", "import --messages")
	run(exit.CodeRefused, "mailbox full: exceeding its limits needs the admin right", "app", "import --messages")
	run(exit.CodeOK, " 99%", "app", "mailboxes a: --long")
	run(exit.CodeOK, "imported before", "admin", "import --messages")
	run(exit.CodeOK, "a:box 700 0 ", "app", "mailboxes a:")
}

func TestImportMessagesOfAnySize(t *testing.T) {
	testutil.SoakOnly(t) // see TestImportMessagesKeepsOrderAndDelays
	t.Parallel()
	bodies := []string{"first", strings.Repeat("x", 9<<20)}
	backup, dir := backupWith(t, bodies), t.TempDir()
	config := weensydb.Config{Dir: dir, Memory: 256 << 20, Memcache: []string{"127.0.0.1:0"}}
	db := dbtest.Open(t, config)
	expectText(t, exit.CodeRefused, "1 message imported\n1 message not imported", backup, "import", "--messages", "--server", db.MemcacheAddr())
	check(t, db.Close())
	config.MaxItemSize = 16 << 20
	target := dbtest.Open(t, config).MemcacheAddr()
	expectText(t, exit.CodeOK, "1 message imported", backup, "import", "--messages", "--server", target)
	wantBodies(t, target, "a:box", bodies...)
}

// interceptCommits returns the address of a proxy that calls intercept before each commit, with its number from 1.
// If that returns true, the client is disconnected, and only a call of forward makes the server execute the commit.
func interceptCommits(t *testing.T, server string, intercept func(n int64, forward func()) (drop bool)) string {
	var commits atomic.Int64
	return testutil.Serve(t, func(client net.Conn) {
		upstream, err := testutil.Connect(server)
		if err != nil {
			t.Error(err)
			return
		}
		t.Cleanup(func() { upstream.Close() })
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			io.Copy(client, upstream)
			io.Copy(io.Discard, upstream)
		}()
		forward := func() {
			client.Close()
			io.WriteString(upstream, "commit\r\nquit\r\n")
			<-answered
		}
		for buffer := make([]byte, 64<<10); ; {
			n, err := client.Read(buffer)
			if err != nil {
				upstream.Close()
				return
			}
			if bytes.Equal(buffer[:n], []byte("commit\r\n")) && intercept(commits.Add(1), forward) {
				return
			}
			upstream.Write(buffer[:n])
		}
	})
}

func TestImportMessagesSurvivesLostCommits(t *testing.T) {
	t.Parallel()
	bodies := numbered(50, 64<<10) // four batches
	target := dbtest.Open(t, weensydb.Config{Dir: t.TempDir(), Memory: 128 << 20, Memcache: []string{"127.0.0.1:0"}}).MemcacheAddr()
	delayed := make(chan func(), 1)
	proxy := interceptCommits(t, target, func(n int64, forward func()) bool {
		switch n {
		case 1, 4: // the reply is lost
			forward()
		case 2: // the commit is delayed until the import has repeated the batch
			delayed <- forward
		case 3:
			(<-delayed)()
			return false
		}
		return n <= 4
	})
	expectText(t, exit.CodeOK, "50 messages imported", backupWith(t, bodies), "import", "--messages", "--server", proxy)
	wantBodies(t, target, "a:box", bodies...)
}

func TestImportMessagesStopsWithoutItsProgressKey(t *testing.T) {
	t.Parallel()
	bodies := numbered(20, 64<<10)
	_, target := clitest.Open(t)
	proxy := interceptCommits(t, target, func(n int64, _ func()) bool {
		if n == 2 {
			clitest.Ask(t, target, "flush_all")
		}
		return false
	})
	expectText(t, exit.CodeRefused, "progress key was deleted", backupWith(t, bodies), "import", "--messages", "--server", proxy)
	wantBodies(t, target, "a:box", bodies[:16]...)
}
