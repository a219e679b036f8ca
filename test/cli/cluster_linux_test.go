//go:build integration

package cli

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// expect runs a command line, and checks its exit code and that its output matches pattern.
func expect(t *testing.T, args string, code int, pattern string) clitest.Outcome {
	t.Helper()
	o := clitest.Invoke(t, "", strings.Fields(args)...)
	if o.Code != code || !regexp.MustCompile(pattern).MatchString(o.Stdout+o.Stderr) {
		t.Fatalf("%s: %+v, want exit code %d and %q", args, o, code, pattern)
	}
	return o
}

// startServer starts serve with free client ports.
func startServer(t *testing.T, args string) *clitest.Child {
	return clitest.Start(t, strings.Fields("serve --weensy= --memcache 127.0.0.1:0 --memory 64MiB "+args)...)
}

func expectRefusal(t *testing.T, args string, want ...string) {
	t.Helper()
	code, stderr := startServer(t, args).Exit()
	for _, part := range want {
		if code != exit.CodeUsage || !strings.Contains(stderr, part) {
			t.Errorf("serve %s: exit code %d, want %d and %q in\n%s", args, code, exit.CodeUsage, part, stderr)
		}
	}
}

func TestNewKey(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	expect(t, "cluster key new --cluster-key "+key+"/missing", exit.CodeUsage, `no such file or directory`)
	expect(t, "cluster key new --cluster-key "+key, exit.CodeOK, `^wrote the cluster key to `)
	before, err := os.ReadFile(key)
	check(t, err)
	expect(t, "cluster key new --cluster-key "+key, exit.CodeRefused, `exists and was not changed`)
	info, err := os.Stat(key)
	check(t, err)
	if after, _ := os.ReadFile(key); string(after) != string(before) || info.Mode().Perm() != 0o600 {
		t.Errorf("the key has changed, or its mode is %v", info.Mode())
	}
	expect(t, "cluster key add --cluster-key "+key, exit.CodeOK, `added a new key`)
}

func TestClusterCommandMistakes(t *testing.T) {
	t.Parallel()
	dir, key, peer := filepath.Join(t.TempDir(), "db"), filepath.Join(t.TempDir(), "key"), testutil.ReserveAddr(t)
	flags := " --cluster " + peer + " --cluster-key " + key
	expect(t, "cluster init --dir "+dir+" --cluster :6164 --memory 1x --cluster-key "+key, exit.CodeUsage, `add --advertise.*\n.*--memory 1x`)
	expect(t, "cluster recover --dir "+dir, exit.CodeUsage, `not a member of a cluster`)
	expect(t, "cluster status"+flags, exit.CodeUsage, `--cluster-key .*: no such file`)
	for _, path := range []string{dir, key} {
		if _, err := os.Stat(path); err == nil {
			t.Errorf("a failed command created %s", path)
		}
	}

	expect(t, "cluster init --dir "+dir+flags, exit.CodeOK, `wrote the cluster key`)
	expect(t, "cluster init --dir "+dir+flags+".2", exit.CodeRefused, `already a member`)
	if _, err := os.Stat(key + ".2"); err == nil {
		t.Error("a failed init left a key that belongs to no cluster")
	}
	expect(t, "cluster status"+flags, exit.CodeUnreachable, `cannot reach `+peer)
	expect(t, "cluster status --wait 2"+flags, exit.CodeUsage, `1, 3 or 5 voters`)
	expect(t, "cluster status --timeout 100ms --cluster-key "+key+" --cluster "+clitest.Silent(t), exit.CodeUnreachable, `no result .* within 100ms|i/o timeout`)
	down, silent := testutil.ReserveAddr(t), clitest.Silent(t)
	list := " --timeout 500ms --cluster-key " + key + " --cluster " + down + "," + silent + ","
	for _, command := range []string{"status", "status --wait 3", "transfer", "shard enable", "create"} {
		expect(t, "cluster "+command+list, exit.CodeUnreachable,
			`(?s)`+down+`: .*`+silent+`: |`+silent+`: .*`+down+`: `)
	}
	expect(t, "cluster create"+list+"db1", exit.CodeUsage, `--cluster db1: must be one host:port`)
	expect(t, "cluster status --cluster , --cluster-key "+key, exit.CodeUsage, `must be a host:port`)
	expect(t, "cluster init --dir "+dir+" --cluster a:1,b:1 --cluster-key "+key, exit.CodeUsage, `not a list`)
	expect(t, "cluster shard remove 64"+flags, exit.CodeUsage, `from 0 to 63`)
	expect(t, "cluster remove 1 --shard 64"+flags, exit.CodeUsage, `from 0 to 63`)
	expect(t, "cluster demo --shards 0", exit.CodeUsage, `1 to 8 shards`)
	expect(t, "cluster transfer 0"+flags, exit.CodeUsage, `IDs start at 1`)
	expect(t, "cluster key retire --cluster-key "+key, exit.CodeRefused, `weensydb: `)
}

// TestServeConvertedDirectory follows the advice of each error, from a single node to a member.
func TestServeConvertedDirectory(t *testing.T) {
	t.Parallel()
	dir, key, peer := t.TempDir(), filepath.Join(t.TempDir(), "key"), testutil.ReserveAddr(t)
	peer = strings.Replace(peer, "127.0.0.1", "localhost", 1)
	flags := " --cluster " + peer + " --cluster-key " + key
	create := "cluster init --dir " + dir + flags + " --max-item-size 2MiB --evict any"
	member := "--dir " + dir + flags + " --max-item-size 2MiB"
	expect(t, "cluster init --dir "+t.TempDir()+flags, exit.CodeOK, ``) // for the key
	expectRefusal(t, member, "add --join", "cluster create")

	single := startServer(t, "--evict expiring --dir "+dir)
	expect(t, "set k v --server "+single.Expect(`^  memcache +(.*)$`), exit.CodeOK, `STORED`)
	single.Expect(`^  evict +expiring: `)
	expect(t, create, exit.CodeRefused, `in use by a server: stop it first`)
	single.Signal(syscall.SIGTERM)
	single.Exit()
	expectRefusal(t, member+" --evict any", "the data of a single node", "'weensydb "+create+"'")

	expect(t, create, exit.CodeOK, "\n  weensydb serve "+regexp.QuoteMeta(member)+"\n")
	expectRefusal(t, "--dir "+dir, "'weensydb serve --cluster")
	expectRefusal(t, "--dir "+dir+flags, "--max-item-size: ", "2MiB")

	node := startServer(t, member+" --evict expiring --http 127.0.0.1:0 --log-format json")
	var banner struct{ Memcache, HTTP, Cluster, Evict string }
	check(t, json.Unmarshal([]byte(node.Expect(`.*"msg":"started".*`)), &banner))
	if banner.Cluster != "node 1 at "+peer || !strings.HasPrefix(banner.Evict, "by the cluster's policy") {
		t.Errorf("%+v", banner)
	}
	expect(t, "cluster status --wait 1 --json"+flags, exit.CodeOK, `"nodes":\[\{"id":1,"address":"`+peer+`","role":"leader"`)
	expect(t, "cluster status"+flags, exit.CodeOK, `(?s), evict any: .*--evict expiring has no effect`)
	expect(t, "get k --server "+banner.Memcache, exit.CodeOK, `^v$`)
	if ready := fetch(t, "http://"+banner.HTTP+"/readyz"); ready != "ok\n" {
		t.Errorf("/readyz: %s", ready)
	}

	expect(t, "cluster init --dir "+t.TempDir()+flags+".other", exit.CodeOK, ``)
	expect(t, "cluster status"+flags+".other", exit.CodeRefused, `key`)
	expectRefusal(t, "--cluster "+testutil.ReserveAddr(t)+" --join "+peer+" --cluster-key "+key+".other", "key")

	// A node that cannot store data or listen does not become a member.
	dangling := filepath.Join(t.TempDir(), "link")
	check(t, os.Symlink(filepath.Join(dangling+".missing", "db"), dangling))
	for _, fault := range []string{"--dir " + dangling, "--weensy " + banner.Memcache} {
		joiner := startServer(t, fault+" --max-item-size 2MiB --cluster "+testutil.ReserveAddr(t)+" --cluster-key "+key+" --join "+peer)
		if code, stderr := joiner.Exit(); code != exit.CodeRefused || strings.Contains(stderr, "joined") {
			t.Errorf("%s: exit code %d:\n%s", fault, code, stderr)
		}
	}

	check(t, os.WriteFile(key, []byte("damaged"), 0o600))
	node.Signal(syscall.SIGHUP)
	node.Expect(`the previous cluster key stays in effect`)
	metrics := fetch(t, "http://"+banner.HTTP+"/metrics")
	for _, line := range []string{`weensydb_cluster_role{role="leader"} 1`, "weensydb_items 1", "weensydb_reload_failed 1"} {
		if !strings.Contains(metrics, "\n"+line+"\n") {
			t.Errorf("/metrics lacks %s", line)
		}
	}
	node.Signal(syscall.SIGTERM)
	wantCleanExit(t, node)
}

func TestAdviceOnBootstrap(t *testing.T) {
	t.Parallel()
	peer := testutil.ReserveAddr(t)
	flags := " --dir " + t.TempDir() + " --cluster " + peer + " --cluster-key " + filepath.Join(t.TempDir(), "key")
	expect(t, "cluster init"+flags, exit.CodeOK, ``)
	for _, test := range []struct {
		bootstrap, kubernetes string
		warnings              int
	}{{"0", "", 0}, {"3", "", 1}, {"3", "127.0.0.1", 0}} {
		args := "serve --weensy= --memcache 127.0.0.1:0 --memory 64MiB --join " + peer +
			" --bootstrap " + test.bootstrap
		cmd := exec.Command("env", "KUBERNETES_SERVICE_HOST="+test.kubernetes, os.Args[0])
		cmd.Args = append(cmd.Args, strings.Fields(args+flags)...)
		node := clitest.StartAs(t, cmd)
		if test.kubernetes != "" {
			node.Expect(`level=INFO.*Helm chart, set 'bootstrap: false'`)
		}
		node.Expect(`^  stop `)
		node.Signal(syscall.SIGTERM)
		_, log := node.Exit()
		if strings.Count(log, "remove the bootstrap setting") != test.warnings {
			t.Errorf("%+v:\n%s", test, log)
		}
	}
}
