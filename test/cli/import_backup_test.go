package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

func TestImportOfABackupEqualsThatOfAnExport(t *testing.T) {
	t.Parallel()
	_, source := clitest.Open(t)
	clitest.AllKinds(t, source)
	export := clitest.Succeed(t, "", "export", "--server", source)
	clitest.Ask(t, source, "send box 1\r\na", "send box 1\r\nb", "lock printer 600000", "begin", "set p 0 0 1\r\np", "prepare open")
	backup := backupOf(t, source)
	imported := func(stdin string, args ...string) (report string, items []string) {
		_, target := clitest.Open(t)
		report = clitest.Succeed(t, stdin, append([]string{"import", "--server", target}, args...)...)
		for _, line := range clitest.Exported(t, target) {
			items = append(items, regexp.MustCompile(`"id":\d+,"cas":\d+`).ReplaceAllString(line, ""))
		}
		return report, items
	}
	_, want := imported(export)
	for _, c := range [][]string{{backup}, {"", clitest.InputFile(t, backup)}} {
		report, got := imported(c[0], c[1:]...)
		if !slices.Equal(got, want) || len(want) != clitest.Kinds {
			t.Errorf("imported\n%.200q, want\n%.200q", got, want)
		}
		if report != "10 items imported\n1 left out: locks\n2 left out: messages\n1 left out: prepared transactions\n" {
			t.Errorf("the report is %q", report)
		}
	}
}

func TestImportBringsBackAPart(t *testing.T) {
	t.Parallel()
	const prefix = "\xff " // not text, and not a valid key without base64
	_, source := clitest.Open(t)
	clitest.Ask(t, source, "ms /yBsb3N0 3 b\r\nold", "ms /yBuZXdlcg== 3 b\r\nold", "ms /yBzdGFsZQ== 3 b\r\nold", "md /yBzdGFsZQ== b I", "set other 0 0 3\r\nold")
	const lost, newer, stale = "/yBsb3N0 b", "/yBuZXdlcg== b", "/yBzdGFsZQ== b"
	backup, export := backupOf(t, source), clitest.Succeed(t, "", "export", "--server", source)
	single := func(t *testing.T) string {
		_, addr := clitest.Open(t)
		return addr
	}
	for name, c := range map[string]struct {
		target func(t *testing.T) string
		stdin  string
		args   []string
	}{
		"backup":         {target: single, stdin: backup},
		"export":         {target: single, stdin: export},
		"server":         {target: single, args: []string{"--from-memcached", source}},
		"into memcached": {target: func(t *testing.T) string { return clitest.Memcached(t) }, stdin: backup},
		"into shards": {stdin: backup, target: func(t *testing.T) string {
			return clustertest.StartSharded(t, 2, 1, nil).LeaderOf(1).Config.Memcache[0]
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := c.target(t)
			clitest.Ask(t, target, "ms /yBuZXdlcg== 5 b\r\nnewer")
			run := func(flags, want string) {
				t.Helper()
				args := slices.Concat([]string{"import", "--server", target, "--prefix", prefix}, c.args, strings.Fields(flags))
				if got := clitest.Succeed(t, c.stdin, args...); got != want {
					t.Errorf("%s: got %q, want %q", flags, got, want)
				}
			}
			wantItem := func(key, want string) {
				t.Helper()
				if got := strings.TrimSpace(clitest.Ask(t, target, "mg "+key+" s")); !strings.HasPrefix(got, want) {
					t.Errorf("%s: got %q, want %q", key, got, want)
				}
			}
			const unselected = "1 left out: without the prefix\n"
			run("--dry-run", "3 items would be imported\n1 of those would overwrite an existing item\n"+unselected)
			run("--dry-run --if-absent", "2 items would be imported\n"+unselected+"1 left out: the key exists\n")
			wantItem(lost, "EN")
			run("--if-absent", "2 items imported\n"+unselected+"1 left out: the key exists\n")
			wantItem(lost, "HD s3")
			wantItem(newer, "HD s5")
			wantItem("other", "EN")
			if c.stdin != "" { // a running server does not tell the marks
				wantItem(stale, "HD s3 X W")
			}
			run("", "3 items imported\n"+unselected)
			wantItem(newer, "HD s3")
		})
	}
	says(t, exit.CodeUsage, "--prefix is empty", "import", "--prefix", "", "--server", source)
}

func TestDryRunLogsNothing(t *testing.T) {
	t.Parallel()
	_, source := clitest.Open(t)
	clitest.AllKinds(t, source)
	_, target := clitest.Open(t)
	before := clitest.Ask(t, target, "ms stale 1\r\ns", "md stale I", "position")
	clitest.Succeed(t, backupOf(t, source), "import", "--dry-run", "--server", target)
	if after := clitest.Ask(t, target, "position"); after != before {
		t.Errorf("%q before a dry run, and %q after it", before, after)
	}
}

func TestIfAbsentDeletesNothingInACache(t *testing.T) {
	t.Parallel()
	cache := dbtest.Open(t, weensydb.Config{Cache: true, MaxItemSize: 1 << 10, Memcache: []string{"127.0.0.1:0"}}).MemcacheAddr()
	clitest.Ask(t, cache, "set k 0 0 5\r\nnewer")
	clitest.Succeed(t, fmt.Sprintf(`{"key":"k","value":"%02000d"}`, 0), "import", "--if-absent", "--server", cache)
	says(t, exit.CodeOK, "newer", "get", "k", "--server", cache)
}

func TestImportOfADamagedBackupStoresNothing(t *testing.T) {
	t.Parallel()
	_, source := clitest.Open(t)
	clitest.AllKinds(t, source)
	backup := backupOf(t, source)
	_, target := clitest.Open(t)
	for _, damaged := range []string{backup[:len(backup)-1], backup + "x", "W" + backup[1:]} {
		for _, c := range [][]string{{damaged, "-"}, {"", clitest.InputFile(t, damaged)}} {
			if o := clitest.Invoke(t, c[0], "import", c[1], "--server", target); o.Code != exit.CodeRefused || !strings.Contains(o.Stderr, "is damaged") {
				t.Errorf("%+v", o)
			}
		}
	}
	if keys := clitest.Succeed(t, "", "keys", "--server", target); keys != "" {
		t.Errorf("imported %q", keys)
	}
}
