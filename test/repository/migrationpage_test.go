//go:build integration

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

// A clientLibrary is one for which the page has an example.
type clientLibrary struct {
	debianPackage string
	probe         []string // succeeds if the library is installed; its first word runs a program
	starts        []string // of its examples
	rest          string   // what makes the examples a program that stores and prints "hello"
}

var clientLibraries = []clientLibrary{
	{"php-memcached", []string{"php", "--ri", "memcached"}, []string{"<?php"}, ""},
	{"python3-pymemcache", []string{"/usr/bin/python3", "-c", "import pymemcache"}, []string{"from pymemcache"}, ""},
	{"ruby-dalli", []string{"ruby", "-rdalli", "-e", ""}, []string{`require "dalli"`}, ""},
	{"python3-django", []string{"/usr/bin/python3", "-c", "import django, pymemcache"}, []string{"CACHES", "from django"}, djangoProgram},
}

// djangoProgram also checks that a connection error is not taken for a missing session, neither
// by the request that gets it nor by the next.
const djangoProgram = `
from django.conf import settings
settings.configure(CACHES=CACHES, SECRET_KEY="test")
session = SessionStore()
session["greeting"] = "hello"
session.save()
assert SessionStore("nosuchsession").load() == {}
for client in session._cache._cache.clients.values():
    client.sock.close()
try:
    print("no error:", SessionStore(session.session_key).load())
except OSError:
    print(SessionStore(session.session_key)["greeting"])
`

func (l clientLibrary) need(t *testing.T) {
	if exec.Command(l.probe[0], l.probe[1:]...).Run() != nil {
		testutil.Lacks(t, "Debian's package "+l.debianPackage)
	}
}

func (l clientLibrary) program(t *testing.T) string {
	blocks := blocksOf(section(string(mustRead(repository, migrationPage)), "Clients"))
	var lines []string
	for _, start := range l.starts {
		i := slices.IndexFunc(blocks, func(b block) bool { return strings.HasPrefix(b.lines[0], start) })
		if i < 0 {
			t.Fatalf("%s has no example that starts with %s", migrationPage, start)
		}
		lines = append(lines, blocks[i].lines...)
	}
	return strings.Join(lines, "\n") + l.rest
}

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

// TestMigrationClients runs the page's programs with the real client libraries.
func TestMigrationClients(t *testing.T) {
	t.Parallel()
	for _, library := range clientLibraries {
		t.Run(library.debianPackage, func(t *testing.T) {
			library.need(t)
			db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Dir: t.TempDir()})
			program := library.program(t)
			if !strings.Contains(program, "11212") {
				t.Fatal("the program does not name the port")
			}
			cmd := exec.Command(library.probe[0])
			cmd.Stdin = strings.NewReader(strings.ReplaceAll(program, "11212", portOf(t, db.MemcacheAddr())))
			if out, err := cmd.CombinedOutput(); err != nil || string(out) != "hello\n" {
				t.Errorf("the program prints %q, %v", out, err)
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
	cutOver, rollback := inlineCommands(t, "Cut-over", 3), inlineCommands(t, "Rollback", 3)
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
