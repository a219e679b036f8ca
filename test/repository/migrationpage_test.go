//go:build integration

package repository

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

const migrationPage = "docs/migration.md"

// inlineCommands returns the n commands that name an address or a file in the sentences of a section of the page.
func inlineCommands(t *testing.T, heading string, n int) (found []string) {
	text := section(string(mustRead(repository, migrationPage)), heading)
	for _, m := range regexp.MustCompile("`(weensydb [^`]*[.][^`]*)`").FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	if len(found) != n {
		t.Fatalf("section %s has the commands %q, want %d", heading, found, n)
	}
	return found
}

func needDalli(t *testing.T) {
	if exec.Command("ruby", "-rdalli", "-e", "").Run() != nil {
		testutil.Lacks(t, "Debian's package ruby-dalli")
	}
}

// dalliProgram makes the page's example for Dalli a program that stores and prints "hello".
func dalliProgram(t *testing.T) string {
	blocks := blocksOf(section(string(mustRead(repository, migrationPage)), "Clients"))
	example := strings.Join(blocks[len(blocks)-1].lines, "\n")
	if !strings.Contains(example, `Dalli::Client.new("127.0.0.1:11212"`) {
		t.Fatalf("%s has no example that connects Dalli to port 11212", migrationPage)
	}
	return `require "dalli"; ` + example + `; db.set("greeting", "hello"); puts db.get("greeting")`
}

// TestMigrationClients runs the page's example for Dalli. Package test/applications runs its recipes.
func TestMigrationClients(t *testing.T) {
	t.Parallel()
	needDalli(t)
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Dir: t.TempDir()})
	program := strings.ReplaceAll(dalliProgram(t), "11212", portOf(t, db.MemcacheAddr()))
	if out := testutil.Output(t, exec.Command("ruby", "-e", program)); out != "hello\n" {
		t.Errorf("the program prints %q", out)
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
	p.ports = map[string]string{"11211": portOf(t, old), "11212": portOf(t, replacement), "6163": "0"}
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
	cutOver, rollback := inlineCommands(t, "Cut-over", 4), inlineCommands(t, "Rollback", 3)
	memcached := "memcached -u root -l 127.0.0.1 -p " + p.ports["11211"]

	stopMemcached := start(old, memcached)
	run("weensydb set before 1 --ttl 1h --server "+old, "STORED")
	start(replacement, strings.Replace(cutOver[0], "11212", p.ports["11212"], 1))
	run(cutOver[1] + " >import.log 2>&1") // the rehearsal
	run(strings.Replace(cutOver[3], "PREFIX", "bef", 1) + " >delete.log 2>&1")
	run("weensydb stats --server "+replacement+" | grep -w curr_items", "...curr_items... 0")
	run(cutOver[1] + " >import.log 2>&1")
	run(cutOver[2]+" | grep -w curr_items", "...curr_items... 1")
	stopMemcached()

	run("weensydb set after 2 --server "+replacement, "STORED")
	start(old, memcached)
	run(rollback[0] + " >import.log 2>&1")
	run("weensydb get before after --server "+old, `before "1"`, `after "2"`)
	run("test $(weensydb ttl before --server " + old + ") -gt 0")
}
