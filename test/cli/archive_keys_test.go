//go:build integration

package cli

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

func TestChosenKeysComeBackOnTwoShards(t *testing.T) {
	t.Parallel()
	c := clustertest.StartSharded(t, 2, 1, nil)
	server := c.LeaderOf(0).Config.Memcache[0]
	run := func(stdin string, args ...string) string {
		t.Helper()
		return clitest.Succeed(t, stdin, append(args, "--server", server)...)
	}
	a, b, good := c.KeyOn(0, "cart:a"), c.KeyOn(1, "cart:b"), c.KeyOn(1, "cart:good")
	both := func(value string) string { return fmt.Sprintf("set %s %s\nset %s %[2]s\n", a, value, b) }
	url, backup := filepath.Join(t.TempDir(), "archive"), filepath.Join(t.TempDir(), "backup")
	archiver := startArchiver(t, "stored a base", url, server)
	run(both("old"), "txn")
	moment := time.Now().Add(10 * time.Millisecond)
	testutil.Eventually(t, "the moment has passed", func() bool { return time.Since(moment) > 100*time.Millisecond })
	since := moment.UTC().Format("2006-01-02T15:04:05.000Z")

	large := strings.Repeat("v", 500_000)
	run("", "set", b, large)
	run(both("broken"), "txn")
	run(both("aborted"), "txn", "--prepare", "x")
	run("", "abort", "x")
	run("set "+good+" broken\n", "txn", "--prepare", "y")
	run("", "commit", "y")
	c.RemoveShard(1)
	c.AwaitBalance()
	clitest.Ask(t, server, "set "+good+" 0 0 1\r\n1", "append "+good+" 0 0 1\r\n0", "incr "+good+" 1")
	stopArchiver(t, archiver)

	says(t, exit.CodeUsage, "--json needs --prefix", "archive", "log", url, "--json")
	log := clitest.Invoke(t, "", "archive", "log", url, "--prefix", "cart:", "--since", since, "--json")
	if log.Code != exit.CodeOK || !strings.Contains(log.Stderr, "the list is complete") {
		t.Fatalf("exit code %d: %s", log.Code, log.Stderr)
	}
	values := map[string][]string{}
	var goodPuts string
	for line := range strings.Lines(log.Stdout) {
		var change struct{ Key, Value string }
		check(t, json.Unmarshal([]byte(line), &change))
		values[change.Key] = append(values[change.Key], change.Value)
		if change.Value != "broken" {
			goodPuts += line
		}
	}
	for key, want := range map[string][]string{a: {"broken"}, b: {large, "broken"}, good: {"broken", "1", "10", "11"}} {
		if !slices.Equal(values[key], want) {
			t.Errorf("%s has the changes %.20q, want %.20q", key, values[key], want)
		}
	}
	keys := clitest.InputFile(t, a+"\n"+b+"\n")
	clitest.Succeed(t, "", "archive", "restore", url, backup, "--time", since)
	run("", "import", backup, "--keys", keys)
	run(goodPuts, "import", "--keys", keys)
	for key, want := range map[string]string{a: "old", b: large, good: "11"} {
		if got := strings.TrimSpace(run("", "get", key)); got != want {
			t.Errorf("%s is %.20q, want %.20q", key, got, want)
		}
	}
}
