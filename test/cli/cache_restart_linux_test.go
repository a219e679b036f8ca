//go:build integration

package cli

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// metadata returns the key, expiry time and CAS token of every item, sorted.
func (c *cacheProcess) metadata() (items []string) {
	c.t.Helper()
	fields := regexp.MustCompile(`\b(key|exp|cas)=\S+`)
	c.send("lru_crawler metadump all\r\n")
	c.receive("OK\r\n")
	for line := c.line(); line != "END"; line = c.line() {
		found := fields.FindAllString(line, -1)
		if len(found) != 3 {
			c.t.Fatalf("unexpected reply %q", line)
		}
		items = append(items, strings.Join(found, " "))
	}
	slices.Sort(items)
	return items
}

func TestSSDHoldsMoreThanMemoryAcrossRestart(t *testing.T) {
	t.Parallel()
	dir, items, memory := t.TempDir(), overflow, "16"
	if testutil.Full() {
		items, memory = 40_000, "64"
	}
	args := []string{"-l", "127.0.0.1:0", "-m", memory, "-e", dir + "/saved", "-o", "ext_timeout=60s,ext_path=" + dir + "/values:1G"}
	c := connectCache(t, asMemcached(t, args...))
	c.fill(items)
	c.wantHits(items, items)
	if reads, evictions := c.stat("get_extstore"), c.stat("evictions"); reads < items/3 || evictions != 0 {
		t.Errorf("%d reads from the SSD and %d evictions", reads, evictions)
	}
	c.stop(syscall.SIGUSR1)
	for _, name := range []string{"/saved", "/values"} {
		info, err := os.Stat(dir + name)
		if check(t, err); info.Mode() != 0o600 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
	}
	connectCache(t, asMemcached(t, args...)).wantHits(items, items)
}

func TestWarmRestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start := func(memory string) *cacheProcess {
		return serveCache(t, "--memory", memory, "--cache-file", dir+"/saved", "--ssd", dir+"/values:128M", "--ssd-timeout", "60s")
	}
	c := start("24M")
	c.fill(overflow)
	want := c.metadata()
	for _, memory := range []string{"16M", "64M"} {
		c.stop(syscall.SIGTERM, "saving the cache")
		c = start(memory)
		c.wantHits(overflow, overflow)
		got := c.metadata()
		for i := range overflow {
			if got[i] != want[i] {
				t.Fatalf("--memory %s: %s, want %s", memory, got[i], want[i])
			}
		}
	}
	token, ok := strings.CutPrefix(c.ask("ms new 1 c\r\nx"), "HD c")
	if !ok || slices.ContainsFunc(want, func(item string) bool { return strings.HasSuffix(item, "cas="+token) }) {
		t.Errorf("a new item has the CAS token %q", token)
	}

	c.stop(os.Kill, "restored the cache", "drain timeout 2s")
	c = start("64M")
	c.wantHits(overflow, 0)
	c.stop(syscall.SIGTERM, "starts empty: the previous run did not stop cleanly")
}

func TestDeletePrefixOnSSDAcrossRestart(t *testing.T) {
	t.Parallel()
	const perPrefix = overflow / 10
	dir := t.TempDir()
	c := filledSSD(t, dir+"/values", "--cache-file", dir+"/saved")
	deletePrefix := func(prefix string) {
		before := c.stat("extstore_objects_used")
		c.send("delete_prefix " + prefix + "\r\n")
		c.receive(fmt.Sprintf("DELETED %d\r\n", perPrefix))
		if after, reads := c.stat("extstore_objects_used"), c.stat("extstore_objects_read"); after >= before || reads != 0 {
			t.Errorf("%s: %d of %d values remain on the SSD, and %d were read", prefix, after, before, reads)
		}
	}
	deletePrefix("k3:")
	c.stop(syscall.SIGTERM)
	c = serveSSD(t, dir+"/values", "--cache-file", dir+"/saved")
	c.send("delete_prefix k3:\r\n")
	c.receive("DELETED 0\r\n")
	deletePrefix("k4:")
	c.wantHits(overflow, overflow-2*perPrefix)
}

func TestDamagedCacheFile(t *testing.T) {
	t.Parallel()
	const items = 200
	for name, damage := range fileDamages {
		t.Run(name, func(t *testing.T) {
			file := t.TempDir() + "/saved"
			c := serveCache(t, "--memory", "32M", "--cache-file", file)
			c.fill(items)
			c.stop(syscall.SIGTERM)
			damage.apply(t, file)
			c = serveCache(t, "--memory", "32M", "--cache-file", file)
			if c.hits(items) == items {
				t.Error("no item is lost")
			}
			c.stop(syscall.SIGTERM, "corrupt or truncated")
		})
	}
}

func TestCacheFilesRefused(t *testing.T) {
	t.Parallel()
	const content = "somebody else's data\n"
	dir, foreign := t.TempDir(), clitest.InputFile(t, content)
	check(t, os.Chmod(foreign, 0o644))
	serveCache(t, "--memory", "16M", "--ssd", dir+"/values:8M", "--cache-file", dir+"/saved")
	expect(t, "cluster key new --cluster-key "+dir+"/key", 0, "")
	expand := strings.NewReplacer("FOREIGN", foreign, "DIR", dir,
		"serve", "serve --weensy= --memcache 127.0.0.1:0", "memcached", "memcached -l 127.0.0.1:0",
		"CLUSTER", "--cluster "+testutil.ReserveAddr(t)+" --cluster-key "+dir+"/key")
	for args, want := range map[string]string{
		"serve --cache --ssd FOREIGN:8M":                 "left unchanged",
		"serve --cache --cache-file FOREIGN":             "left unchanged",
		"serve --cache --ssd DIR/values:8M":              "in use",
		"serve --cache --cache-file DIR/saved":           "in use",
		"serve --cache --ssd DIR/new":                    "FILE:SIZE",
		"serve --ssd DIR/new:8M":                         "needs cache mode: ",
		"serve --cache-file DIR/new":                     "needs cache mode: ",
		"serve CLUSTER --ssd DIR/new:8M":                 "needs cache mode: ",
		"serve CLUSTER --cache-file DIR/new":             "needs cache mode: ",
		"serve CLUSTER --cache --ssd DIR/new:8M":         "cluster",
		"memcached --dir DIR/new -o ext_path=DIR/new:8M": "needs cache mode: ",
		"memcached --dir DIR/new -e DIR/new":             "needs cache mode: ",
	} {
		if code, log := clitest.Start(t, strings.Fields(expand.Replace(args))...).Exit(); code == 0 || !strings.Contains(log, want) {
			t.Errorf("%s: exit code %d, want %q in\n%s", args, code, want, log)
		}
	}
	if info, err := os.Stat(foreign); err != nil || info.Mode() != 0o644 || read(foreign) != content {
		t.Errorf("the foreign file has changed: %v, %v", info, err)
	}
	if _, err := os.Stat(dir + "/new"); err == nil {
		t.Error("a refused command has created a file")
	}
}

// Helm charts pass a flag and its value as one argument.
func TestChartCommandLines(t *testing.T) {
	t.Parallel()
	t.Run("Loki", func(t *testing.T) {
		args := []string{"-l", "127.0.0.1:0", "-m 8192", "--extended=modern,track_sizes,ext_path=" + t.TempDir() + "/file:9G,ext_wbuf_size=16", "-I 5m", "-c 16384", "-v"}
		if os.Getuid() != 0 { // as in the pod; root would look the user up
			args = append(args, "-u 11211")
		}
		c := connectCache(t, asMemcached(t, args...))
		if limit := int64(c.stat("extstore_limit_maxbytes")); limit < 8<<30 || limit > 9<<30 {
			t.Errorf("the file holds %d bytes", limit)
		}
		c.stop(syscall.SIGTERM)
	})
	t.Run("Bitnami", func(t *testing.T) {
		file := t.TempDir() + "/memory_file"
		c := connectCache(t, asMemcached(t, "-l", "127.0.0.1:0", "-e"+file))
		c.fill(3)
		c.stop(syscall.SIGUSR1)
		connectCache(t, asMemcached(t, "-l", "127.0.0.1:0", "--memory-file="+file)).wantHits(3, 3)
	})
}
