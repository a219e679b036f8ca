package repository

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

const migrationPage = "docs/migration.md"

// TestMigrationClients runs the page's programs with the real client libraries.
func TestMigrationClients(t *testing.T) {
	t.Parallel()
	blocks := blocksOf(section(string(mustRead(repository, migrationPage)), "Clients"))
	for _, c := range []struct {
		lang, debianPackage string
		probe               []string // succeeds if the library is installed; its first word runs the program
	}{
		{"php", "php-memcached", []string{"php", "--ri", "memcached"}},
		{"python", "python3-pymemcache", []string{"/usr/bin/python3", "-c", "import pymemcache"}},
		{"ruby", "ruby-dalli", []string{"ruby", "-rdalli", "-e", ""}},
	} {
		t.Run(c.lang, func(t *testing.T) {
			i := slices.IndexFunc(blocks, func(b block) bool { return b.lang == c.lang })
			if i < 0 {
				t.Fatalf("%s has no such program", migrationPage)
			}
			if exec.Command(c.probe[0], c.probe[1:]...).Run() != nil {
				testutil.NeedTools(t, "Debian's package "+c.debianPackage)
			}
			db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Dir: t.TempDir()})
			program := strings.Join(blocks[i].lines, "\n")
			if !strings.Contains(program, "11211") {
				t.Fatal("the program does not name the port")
			}
			cmd := exec.Command(c.probe[0])
			cmd.Stdin = strings.NewReader(strings.ReplaceAll(program, "11211", portOf(t, db.MemcacheAddr())))
			if out, err := cmd.CombinedOutput(); err != nil || string(out) != "hello\n" {
				t.Errorf("the program prints %q, %v", out, err)
			}
			if _, err := db.Get(t.Context(), "greeting"); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestMigrationProcedure runs the commands of the cut-over from a real memcached, and those of
// the rollback into it.
func TestMigrationProcedure(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "memcached")
	p := newPlayer(t, installed(t), "")
	old, replacement := testutil.ReserveAddr(t), testutil.ReserveAddr(t)
	p.at, p.env = t.TempDir(), p.env[:1] // only PATH
	p.ports = map[string]string{"11211": portOf(t, old), "11212": portOf(t, replacement)}
	start := func(addr, command string) (kill func()) {
		server, err := testutil.StartChild(p.command("exec " + command))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(server.Kill)
		testutil.Retry(t, func() error { return p.command("weensydb ping --server " + addr).Run() })
		return server.Kill
	}
	run := func(command string, want ...string) {
		t.Helper()
		if err := p.run(command+" || echo failed", want); err != nil {
			t.Fatalf("%s: %v", command, err)
		}
	}
	commands := func(name string, n int) (found []string) {
		text := section(string(mustRead(repository, migrationPage)), name)
		for _, m := range regexp.MustCompile("`(weensydb [^`]*)`").FindAllStringSubmatch(text, -1) {
			found = append(found, m[1])
		}
		if len(found) != n {
			t.Fatalf("section %s has the commands %q, want %d", name, found, n)
		}
		return found
	}
	cutOver, rollback := commands("Cut-over", 3), commands("Rollback", 1)
	memcached := "memcached -u root -l 127.0.0.1 -p " + p.ports["11211"]

	stopMemcached := start(old, memcached)
	run("weensydb set before 1 --ttl 1h --server "+old, "STORED")
	start(replacement, strings.Replace(cutOver[0], "11212", p.ports["11212"], 1))
	run(cutOver[1] + " >import.log 2>&1")
	run(cutOver[2]+" | grep -w curr_items", "...curr_items... 1")
	stopMemcached()

	run("weensydb set after 2 --server "+replacement, "STORED")
	start(old, memcached)
	run(rollback[0] + " >import.log 2>&1")
	run("weensydb get before after --server "+old, `before "1"`, `after "2"`)
	run("test $(weensydb ttl before --server " + old + ") -gt 0")
}
