package serve

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/docker/go-units"

	"weensydb"
	"weensydb/internal/base/textio"
	"weensydb/internal/base/version"
	"weensydb/internal/server/host"
	"weensydb/internal/wire"
)

// announce prints what an operator asks first: where it listens, what a crash
// can lose, how much memory it takes, where its files are, how to stop it.
func (p *process) announce(db *instance, http string) {
	memcache := bound(db.host.Addr(wire.Memcache), p.Config.Memcache)
	if len(db.own) > 0 {
		addrs := slices.Clone(p.Config.Memcache)
		for _, l := range db.own {
			addrs = append(addrs, host.FormatAddr(l.Addr()))
		}
		memcache = strings.Join(addrs, " ")
	}
	memory := units.BytesSize(float64(db.memory))
	lines := [][2]string{
		{"weensy", bound(db.host.Addr(wire.Weensy), p.Config.Weensy)},
		{"memcache", memcache},
		{"http", cmp.Or(http, "off")},
		{"mode", p.promise()},
		{"memory", memory + "; max item size " + units.BytesSize(float64(p.Config.MaxItemSize))},
		{"directory", p.directory()},
		{"security", p.protection() + exceptions(db.own)},
		{"stop", fmt.Sprintf("%s; drain timeout %v", howToStop(), p.Config.ConnectionDrain())},
	}
	var files []string
	for _, f := range p.Config.SSD.Files {
		files = append(files, f.Path+" ("+units.BytesSize(float64(f.Size))+")")
	}
	if files != nil {
		lines = slices.Insert(lines, 5, [2]string{"ssd", strings.Join(files, ", ")})
	}
	if p.hasEvictionPolicy() {
		lines = slices.Insert(lines, 5, [2]string{"evict", p.eviction()})
	}
	if db.membership != "" {
		lines = slices.Insert(lines, 3, [2]string{"cluster", db.membership})
	}
	if p.JSON {
		record := slog.NewRecord(time.Now(), slog.LevelInfo, "started", 0)
		record.Add("version", version.String(), "pid", os.Getpid())
		for _, line := range lines {
			record.Add(line[0], line[1])
		}
		p.log.Handler().Handle(context.Background(), record) // at any log level
		return
	}
	fmt.Fprintf(p.log.out, "weensydb %s\n", version.String())
	for _, line := range lines {
		fmt.Fprintf(p.log.out, "  %-10s%s\n", line[0], textio.Line(line[1]))
	}
}

// promise says what the mode is, and what a crash can lose.
func (o *Options) promise() string {
	if o.member != nil {
		return "replicated: a write is acknowledged once a majority of the voters has fsynced it"
	}
	if o.Config.Cache {
		full := "evicts"
		if o.Config.NoEviction {
			full = "rejects writes"
		}
		switch {
		case o.Config.CacheFile != "":
			return "cache: " + full + " when full; a crash loses all data, and a clean stop saves it to " + o.Config.CacheFile
		case len(o.Config.SSD.Files) > 0:
			return "cache: " + full + " when full; a restart or crash loses all data"
		}
		return "cache: " + full + " when full; in memory only, so a restart or crash loses all data"
	}
	return map[weensydb.Durability]string{
		weensydb.DurabilityAlways:   "durability always: a crash loses no acknowledged write",
		weensydb.DurabilityInterval: "durability interval: a crash can lose the last second of writes",
		weensydb.DurabilityNone:     "durability none: a crash can lose all writes since startup; a clean shutdown loses none",
	}[o.Config.Durability]
}

// hasEvictionPolicy reports whether --evict asks a durable server to evict.
func (o *Options) hasEvictionPolicy() bool {
	return !o.Config.Cache && o.Config.Evict != "" && o.Config.Evict != weensydb.EvictNone
}

// eviction describes that policy. A member does not know that of its cluster until it has caught up.
func (o *Options) eviction() string {
	switch {
	case o.member != nil:
		return "by the cluster's policy, which 'weensydb cluster status' shows"
	case o.Config.Evict == weensydb.EvictExpiring:
		return "expiring: when memory is full, items with a TTL are deleted"
	}
	return "any: when memory is full, any item may be deleted"
}

func (o *Options) directory() string {
	if o.Config.CacheFile != "" || len(o.Config.SSD.Files) > 0 {
		return "none"
	}
	if o.Config.Cache {
		return "none: nothing is written to disk"
	}
	if dir, err := filepath.Abs(o.Config.Dir); err == nil {
		return dir
	}
	return o.Config.Dir
}

// bound lists a dialect's addresses. The first is the one that was bound, which
// tells a port that the system chose.
func bound(first string, configured []string) string {
	if len(configured) == 0 {
		return "off"
	}
	return strings.Join(append([]string{first}, configured[1:]...), " ")
}

func howToStop() string {
	if runtime.GOOS == "windows" { // no other process can send it a signal
		return "Ctrl-C"
	}
	return fmt.Sprint("Ctrl-C, or SIGTERM to process ", os.Getpid())
}
