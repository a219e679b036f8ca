//go:build integration && unix

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// An outage is a command whose child ends while the server is down.
type outage struct {
	*clitest.Child
	server  string
	restart func()
}

// startOutage returns when the command has failed to reach the server for longer than its timeout. The mailbox
// "box" had one message.
func startOutage(t *testing.T, args, script string) outage {
	config := weensydb.Config{Dir: t.TempDir(), Memory: 32 << 20, Memcache: []string{testutil.ReserveAddr(t)}}
	db := dbtest.Open(t, config)
	o := outage{server: db.MemcacheAddr(), restart: func() { dbtest.Open(t, config) }}
	clitest.Succeed(t, "", "send", "box", "job", "--server", o.server)
	down := filepath.Join(t.TempDir(), "down")
	script, afterwards, _ := strings.Cut(script, "DOWN")
	script += `echo began >&2; until [ -e "$1" ]; do sleep 0.01; done` + afterwards
	words := append(strings.Fields(args), "--timeout=2s", "--server", o.server, "--", "sh", "-c", script, os.Args[0], down)
	o.Child = clitest.Start(t, words...)
	o.Expect("^began$")
	check(t, db.Close())
	check(t, os.WriteFile(down, nil, 0o600))
	o.Expect("trying again")
	return o
}

func TestSettlementOutlastsAnOutage(t *testing.T) {
	t.Parallel()
	const take, txn = "take box --lease=1h", `printf 'ack\nsend box next\n' | "$0" txn`
	for name, c := range map[string]struct {
		args, script  string
		code          int
		listing, want string
	}{
		"ack":         {take, "DOWN", 0, "peek box", ""},
		"renewed":     {take + " --renew", "DOWN", 0, "peek box", ""},
		"transaction": {take + " --manual-ack", "DOWN; " + txn, 0, "peek box", `\d+ ready 0 \S+ "next"\n`},
		"check":       {take + " --manual-ack", txn + "; DOWN", 0, "peek box", `\d+ ready 0 \S+ "next"\n`},
		"no ack":      {take + " --manual-ack --backoff=1h", "DOWN", 1, "peek box", `\d+ delayed 1 \S+ "job"\n`},
		"backoff":     {take + " --backoff=1h", "DOWN; exit 4", 4, "peek box", `\d+ delayed 1 \S+ "job"\n`},
		"lock":        {"lock a --ttl=1h", "DOWN", 0, "locks", ""},
		"elect":       {"elect a --ttl=1h", "DOWN", 0, "locks", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := startOutage(t, c.args, c.script)
			o.restart()
			if code, stderr := o.Exit(); code != c.code {
				t.Errorf("exit code %d, want %d: %s", code, c.code, stderr)
			}
			clitest.Play(t, []clitest.ChildStep{{Args: c.listing + " --server " + o.server, Stdout: c.want}})
		})
	}
}

func TestFailedRenewalsKeepTheAttempt(t *testing.T) {
	t.Parallel()
	o := startOutage(t, "take box --lease=8s --renew --max-attempts=1", "DOWN; sleep 1000")
	o.restart()
	if code, stderr := o.Exit(); code != 1 || !strings.Contains(stderr, "was lost") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	wantFirstAttempts(t, o.server, "box")
}

func TestRepeatedlyFailedRenewalsUseAnAttempt(t *testing.T) {
	t.Parallel()
	config := weensydb.Config{Dir: t.TempDir(), Memory: 32 << 20, Memcache: []string{testutil.ReserveAddr(t)}}
	db := dbtest.Open(t, config)
	check(t, db.Mailbox("box").Send(t.Context(), []byte("job")))
	for range 10 {
		job, err := db.Mailbox("box").Take(t.Context())
		check(t, err)
		check(t, job.Yield(t.Context(), 0))
	}
	const take = "take box --lease=8s --renew --max-attempts=1 --timeout=2s --server"
	worker := clitest.Start(t, append(strings.Fields(take), db.MemcacheAddr(), "--", "sh", "-c", "echo began >&2; sleep 1000")...)
	worker.Expect("^began$")
	check(t, db.Close())
	worker.Expect("trying again")
	db = dbtest.Open(t, config)
	worker.Exit()
	job, err := db.Mailbox("box").TryTake(t.Context())
	if check(t, err); job.Attempts != 2 {
		t.Errorf("the next delivery is attempt %d", job.Attempts)
	}
}

func TestSignalEndsTheWaitForTheServer(t *testing.T) {
	t.Parallel()
	o := startOutage(t, "take box --lease=1h", "DOWN")
	o.Signal(syscall.SIGTERM)
	if code, stderr := o.Exit(); code == 0 {
		t.Errorf("it reports success: %s", stderr)
	}
}

func TestManualAckAfterLostReply(t *testing.T) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	cluster := testutil.NewFakeCluster(t, server)
	t.Setenv("WEENSYDB_SERVER", cluster.List())
	clitest.Succeed(t, "", "set", "count", "0")
	const take = "take box --manual-ack --lease 1h"
	for i, fault := range []testutil.Fault{testutil.Crash, testutil.Depose, testutil.Resign} {
		clitest.Succeed(t, "", "send", "box", "job")
		cluster.FailAt("commit", fault)
		clitest.Play(t, []clitest.ChildStep{{
			Args: take, Script: `printf 'ack\nincr count\n' | $weensydb txn`,
			Stdout: "ACKED\n" + string(rune('1'+i)) + `\nCOMMITTED #\d+\n`,
		}})
		if !cluster.Failed() {
			t.Error("no commit has failed")
		}
	}
	clitest.Succeed(t, "", "send", "box", "job")
	cluster.FailAt("commit", testutil.Crash)
	clitest.Play(t, []clitest.ChildStep{
		{Args: take, Script: `printf 'ack\nadd count 0\n' | $weensydb txn`, Code: 1, Stderr: "NOT_STORED (line 2"},
	})
}

func TestManualAckInFullDatabase(t *testing.T) {
	clitest.NeedShell(t)
	server := openSmall(t, nil)
	t.Setenv("WEENSYDB_SERVER", server)
	clitest.Succeed(t, strings.Repeat("x", 100<<10), "set", "large")
	clitest.Succeed(t, "", "send", "box", "job")
	fillDatabase(t, server)
	clitest.Play(t, []clitest.ChildStep{ // the result is too large to be stored
		{Args: "take box --manual-ack", Script: `printf 'ack\nget large\n' | $weensydb txn`, Stdout: `ACKED\nx+\nCOMMITTED.*\n`},
	})
}
