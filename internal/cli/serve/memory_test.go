package serve

import (
	"bufio"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"weensydb/internal/node/assembly"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

const mib = 1 << 20

func TestMemoryHigh(t *testing.T) {
	const mounts = "25 1 8:1 / / rw - ext4 /dev/sda1 rw\n30 25 0:26 %s /cg rw shared:9 - cgroup2 cgroup2 rw\n"
	type files = map[string]string
	for name, c := range map[string]struct {
		groups, mountRoot string
		high              files // by directory
		want              int64
	}{
		"own":              {"0::/a/b\n", "/", files{"cg/a/b": "100\n", "cg/a": "max\n"}, 100},
		"ancestor":         {"0::/a/b\n", "/", files{"cg/a/b": "300\n", "cg/a": "200\n"}, 200},
		"sibling":          {"0::/a/b\n", "/", files{"cg/a/b": "max\n", "cg/a/c": "100\n"}, 0},
		"namespace":        {"0::/\n", "/", files{"cg": "100\n"}, 100},
		"mounted subtree":  {"0::/a/b\n", "/a", files{"cg/b": "100\n", "cg/a/b": "50\n"}, 100},
		"another subtree":  {"0::/ab\n", "/a", files{"cg": "100\n"}, 0},
		"out of namespace": {"0::/../a\n", "/", files{"cg": "100\n"}, 0},
		"both versions":    {"10::/x\n4:memory:/x\n0::/a\n", "/", files{"cg/a": "100\n", "cg/x": "50\n"}, 100},
		"version 1":        {"4:memory:/a\n", "/", files{"cg": "100\n"}, 0},
		"invalid":          {"0::/a\n", "/", files{"cg": "-1\n", "cg/a": "99999999999999999999\n"}, 0},
	} {
		root := fstest.MapFS{
			"proc/self/cgroup":    {Data: []byte(c.groups)},
			"proc/self/mountinfo": {Data: fmt.Appendf(nil, mounts, c.mountRoot)},
		}
		for dir, text := range c.high {
			root[dir+"/memory.high"] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := memoryHigh(root); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestMemoryUnderLimits(t *testing.T) {
	for _, c := range []struct {
		hard, high, item, memory, target int64 // in MiB
		warns                            bool
	}{
		{hard: 32, memory: 16, target: 24, warns: true},
		{hard: 64, memory: 16, target: 48, warns: true},
		{hard: 96, memory: 32, target: 72, warns: true},
		{hard: 128, memory: 64, target: 96},
		{hard: 4096, high: 512, memory: 256, target: 300},
		{hard: 512, high: 4096, memory: 256, target: 300},
		{hard: 4096, high: 96, memory: 32, target: 72, warns: true},
		{hard: 64, item: 4, memory: 32, target: 48, warns: true},
		{hard: 4096, high: 512, item: 40, memory: 320, target: 364},
		{hard: 512, item: 64, memory: 256, target: 300}, // which Validate refuses
	} {
		limits := memoryLimits{hard: c.hard * mib, high: c.high * mib}
		var o Options
		o.Config.MaxItemSize = c.item * mib
		o.setDefaultMemory(limits)
		o.warn(o.Config.Memory, limits.usable())
		target := o.memoryTarget(o.Config.Memory, limits.usable())
		warns := strings.Contains(fmt.Sprint(o.Warnings), "socket buffers")
		if o.Config.Memory != c.memory*mib || target != c.target*mib || warns != c.warns {
			t.Errorf("%+v: memory %d, target %d, warnings %q", c, o.Config.Memory/mib, target/mib, o.Warnings)
		}
	}
}

// openUnder opens a single node without --memory, and returns it with its number of items.
func openUnder(t *testing.T, limits memoryLimits, args []string) (db *instance, items int64) {
	t.Helper()
	o, mistakes := configure(t, append([]string{"--memcache=127.0.0.1:0", "--weensy=", "--http="}, args...), nil, "")
	if len(mistakes) > 0 {
		t.Fatal(mistakes)
	}
	o.setDefaultMemory(limits)
	o.Config.Logger = slog.New(slog.DiscardHandler)
	p := &process{Options: o, resized: func(int64) {}}
	db, err := p.openSingle(o.Config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	stats := db.database.(*assembly.DB).Local().Stats()
	if stats.Limit != db.memory {
		t.Errorf("the limit is %d, but %d is announced", stats.Limit, db.memory)
	}
	return db, stats.Items
}

// fill writes more than the memory limit of db, closes it, and returns how many items it has kept.
func fill(t *testing.T, db *instance) int64 {
	t.Helper()
	conn, err := net.Dial("tcp", db.host.Addr(wire.Memcache))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	replies, value := bufio.NewReader(conn), strings.Repeat("v", 100_000)
	for i := range db.memory / int64(len(value)) {
		fmt.Fprintf(conn, "set k%d 0 0 %d\r\n%s\r\n", i, len(value), value)
		if _, err := replies.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	items := db.database.(*assembly.DB).Local().Stats().Items
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	return items
}

// A node keeps the lower default when it is full, and all the data that it has stored under the higher one.
func TestDefaultMemoryKeepsData(t *testing.T) {
	lowered, before := memoryLimits{hard: 128 * mib, high: 80 * mib}, memoryLimits{hard: 128 * mib}
	for name, args := range map[string][]string{
		"database": {"--durability=none", "--dir", t.TempDir()},
		"evicting": {"--durability=none", "--dir", t.TempDir(), "--evict=any"},
		"cache":    {"--cache", "--cache-file", filepath.Join(t.TempDir(), "cache")},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "database" {
				testutil.SoakOnly(t)
			}
			var stored int64
			for i, step := range []struct {
				limits memoryLimits
				memory int64
			}{{lowered, 16 * mib}, {lowered, 16 * mib}, {before, 64 * mib}, {lowered, 64 * mib}} {
				db, items := openUnder(t, step.limits, args)
				// Each start hashes the keys anew, so a full cache can need more pages for the same items.
				repacked := name == "cache" && items < stored && items >= stored*95/100
				if db.memory != step.memory || items != stored && !repacked {
					t.Fatalf("start %d: limit %d with %d items, want %d with %d",
						i, db.memory, items, step.memory, stored)
				}
				stored = fill(t, db)
			}
		})
	}
}

// send executes requests that have no replies, and then last, whose reply it returns.
func send(t *testing.T, db *instance, requests, last string) string {
	t.Helper()
	conn, err := net.Dial("tcp", db.host.Addr(wire.Memcache))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, requests, last)
	reply, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return reply
}

// Removed items neither raise the limit at the next start, nor does their space count against the lower one.
func TestDefaultMemoryIgnoresRemovedItems(t *testing.T) {
	testutil.SoakOnly(t) // see TestDefaultMemoryKeepsData
	var sets, deletes strings.Builder
	for i := range 12_000 {
		fmt.Fprintf(&sets, "set k%d 0 0 2000 noreply\r\n%2000d\r\n", i, i)
		if i%4 != 0 {
			fmt.Fprintf(&deletes, "delete k%d noreply\r\n", i)
		}
	}
	for name, removal := range map[string]string{"flushed": "flush_all noreply\r\n", "deleted": deletes.String()} {
		t.Run(name, func(t *testing.T) {
			args := []string{"--durability=none", "--dir", t.TempDir()}
			db, _ := openUnder(t, memoryLimits{hard: 128 * mib}, args)
			send(t, db, sets.String()+removal, "version\r\n")
			if err := db.Close(); err != nil {
				t.Fatal(err)
			}
			db, _ = openUnder(t, memoryLimits{hard: 128 * mib, high: 80 * mib}, args)
			if db.memory != 16*mib {
				t.Errorf("the limit is %d MiB, want 16", db.memory/mib)
			}
			if reply := send(t, db, "", fmt.Sprintf("set new 0 0 100000\r\n%100000d\r\n", 0)); reply != "STORED\r\n" {
				t.Errorf("the reply to a write is %q", reply)
			}
		})
	}
}

func TestMemoryMutantsAreCaught(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "the data is loaded under the lower default", Test: "TestDefaultMemoryKeepsData", File: "run.go",
		Old: "settings.Memory = max(memory, p.maxMemory)", New: "if !active { settings.Memory = max(memory, p.maxMemory) }",
	}})
}
