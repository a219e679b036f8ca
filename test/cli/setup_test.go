package cli

import (
	"archive/tar"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// generateFrom returns the directory of a description, with its secrets and bundles.
func generateFrom(t *testing.T, description string) (dir string) {
	dir = t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "cluster.toml"), []byte(description), 0o600))
	says(t, exit.CodeOK, "changed bundles: 127.0.0.1 ", "setup", "generate", dir)
	return dir
}

// unpackNode returns the path of a node's configuration, whose files are next to it.
func unpackNode(t *testing.T, bundle string) (config string) {
	dir := t.TempDir()
	moved := strings.NewReplacer("/etc/weensydb", filepath.ToSlash(dir), "/var/lib/weensydb", filepath.ToSlash(dir))
	archive := tar.NewReader(strings.NewReader(testutil.ReadSource(t, bundle)))
	for {
		header, err := archive.Next()
		if err == io.EOF {
			return filepath.Join(dir, "weensydb.toml")
		}
		check(t, err)
		content, err := io.ReadAll(archive)
		check(t, err)
		path := filepath.Join(dir, filepath.Base(header.Name))
		check(t, os.WriteFile(path, []byte(moved.Replace(string(content))), 0o600))
	}
}

func TestGeneratedServer(t *testing.T) {
	t.Parallel()
	dir := generateFrom(t, `shards = [["127.0.0.1"]]
		memory = "64M"
		admin = "ops"
		[apps]
		shop = {prefix = "shop:", quota = "4K"}
		"127.0.0.1" = {} # a user with the name of the node`)
	config := unpackNode(t, filepath.Join(dir, "bundles", "127.0.0.1"))
	server := clitest.Start(t, "serve", "--config", config, "--weensy", "127.0.0.1:0", "--memcache", "",
		"--http", "127.0.0.1:0")
	addr := server.Expect(`^\s*weensy\s+(\S+)`)
	as := func(holder, command string, code int, want string) {
		t.Helper()
		args := append(strings.Fields(command), "--server", addr, "--tls-ca", filepath.Join(dir, "secrets", "ca.crt"))
		if holder != "" {
			args = append(args, "--tls-cert", filepath.Join(dir, "secrets", holder+".pem"))
		}
		says(t, code, want, args...)
	}
	as("users/admin", "set k v", exit.CodeOK, "STORED")
	as("users/127.0.0.1", "get k", exit.CodeOK, "v")
	as("users/shop", "set shop:k v", exit.CodeOK, "STORED")
	as("users/shop", "set shop:k "+strings.Repeat("v", 8<<10), exit.CodeRefused, "quota")
	as("users/shop", "get k", exit.CodeRefused, "denied")
	as("users/shop", "snapshot", exit.CodeRefused, "denied")
	as("users/backup", "snapshot", exit.CodeOK, "")
	as("users/backup", "get k", exit.CodeRefused, "denied")
	as("users/prometheus", "stats", exit.CodeOK, "curr_items")
	as("users/prometheus", "get k", exit.CodeRefused, "denied")
	as("nodes/127.0.0.1", "get k", exit.CodeUnreachable, "certificate")
	as("", "get k", exit.CodeUnreachable, "certificate")
}

func TestGeneratedNodeWaitsForItsCluster(t *testing.T) {
	t.Parallel()
	dir := generateFrom(t, "shards = [['a', 'b', 'c'], ['127.0.0.1', 'd', 'e']]\nmemory = '64M'\nadmin = 'ops'")
	config := unpackNode(t, filepath.Join(dir, "bundles", "127.0.0.1"))
	own := testutil.ReserveAddr(t)
	node := clitest.Start(t, "serve", "--config", config, "--weensy", "127.0.0.1:0", "--memcache", "",
		"--http", "127.0.0.1:0", "--cluster", own, "--advertise", own, "--join", own+","+testutil.ReserveAddr(t))
	node.Expect(`waiting`)
}

func TestGenerateFailures(t *testing.T) {
	dir := t.TempDir()
	description := filepath.Join(dir, "cluster.toml")
	says(t, exit.CodeUsage, "cluster.toml", "setup", "generate", dir)
	check(t, os.WriteFile(description, []byte("\n\"a\\u001b\" = 1\n"), 0o600))
	says(t, exit.CodeUsage, `cluster.toml: line 2: unknown key "a\x1b"`, "setup", "generate", dir)
}
