//go:build linux

package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weensydb/bench/rival"
)

// A setup is a way to configure and place the servers of a row.
type setup int

const (
	cache        setup = iota // one thread, pinned
	twoThreads                // a cache with two threads; nothing is pinned
	inMemory                  // like cache, for servers with transactions
	durable                   // one thread, pinned, fsync before each reply
	slowDisk                  // like durable, on a file system whose fsync takes slowSync
	recovering                // durable, with default threads; nothing is pinned
	rewriting                 // like durable, but the peers rewrite their logs, as by default
	snapshotting              // like recovering, beside peers that rewrite their logs on request
)

func (s setup) pinned() bool { return s != twoThreads && s != recovering && s != snapshotting }

// The names of the built-in servers.
const (
	ours      = "WeensyDB"
	memcached = "memcached"
	plainLRU  = "memcached-plain"
	pogocache = "Pogocache"
	valkey    = "Valkey"
	redis     = "Redis"
	etcd      = "etcd"
	baseline  = "baseline"
)

const maxConnections = "20000"

// weensy returns a build of WeensyDB in this setup.
func (s setup) weensy(name, program string) rival.Rival {
	p := programs
	p.WeensyDB = program
	switch s {
	case recovering:
		return p.Weensy(name)
	case snapshotting:
		p.Memory = snapshotMemory
		return p.Weensy(name)
	case durable, slowDisk, rewriting:
		return p.Weensy(name, "--threads", "1")
	}
	return p.Weensy(name, "--cache", "--threads", s.threads(), "--max-conns", maxConnections)
}

func (s setup) threads() string {
	if s == twoThreads {
		return "2"
	}
	return "1"
}

// peers returns every other server that has this setup, whether or not it is installed.
func (s setup) peers() []rival.Rival {
	switch s {
	case cache, twoThreads:
		return append([]rival.Rival{
			s.memcached(memcached),
			programs.PogocacheServer(pogocache, "--threads", s.threads(), "--maxconns", maxConnections),
		}, moreCaches...)
	case inMemory:
		return []rival.Rival{programs.ValkeyServer(valkey), programs.RedisServer(redis)}
	case durable, slowDisk:
		return append(snapshotting.peers(), moreDurable...)
	case snapshotting:
		return syncingPeers("--auto-aof-rewrite-percentage", "0")
	case rewriting:
		return syncingPeers()
	}
	return nil
}

// syncingPeers returns Valkey and Redis with an fsync before each reply.
func syncingPeers(more ...string) []rival.Rival {
	args := append([]string{"--appendonly", "yes", "--appendfsync", "always"}, more...)
	return []rival.Rival{programs.ValkeyServer(valkey, args...), programs.RedisServer(redis, args...)}
}

// memcached returns a memcached in this setup. It has huge pages if the kernel offers them.
func (s setup) memcached(name string, more ...string) rival.Rival {
	args := []string{"-t", s.threads(), "-m", "4096", "-c", maxConnections}
	if mode, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled"); err == nil && !bytes.Contains(mode, []byte("[never]")) {
		args = append(args, "-L")
	}
	return programs.MemcachedServer(name, append(args, more...)...)
}

// plain returns, for the cache setups, a memcached without its segmented LRU and without the
// background removal of expired items. That saves CPU time, at the cost of worse eviction.
func (s setup) plain() []rival.Rival {
	if s != cache && s != twoThreads || !available(plainLRU, programs.Memcached) {
		return nil
	}
	return []rival.Rival{s.memcached(plainLRU, "-o", "no_lru_maintainer,no_lru_crawler")}
}

// servers returns WeensyDB, then the peers that are installed and selected. The baseline is among
// them if the row asks for it, or if -against names it.
func (s setup) servers(withBaseline bool) []rival.Rival {
	peers := s.peers()
	if withBaseline || *against != "" {
		peers = append(peers, s.weensy(baseline, *baselineProgram))
	}
	peers = slices.DeleteFunc(peers, func(r rival.Rival) bool { return !available(r.Name, r.Program()) })
	return append([]rival.Rival{s.weensy(ours, programs.WeensyDB)}, peers...)
}

func available(name, program string) bool { return selected(name) && rival.Find(program) == nil }

// selected reports whether -against admits a peer.
func selected(name string) bool {
	return *against == "" || slices.ContainsFunc(strings.Split(*against, ","), func(s string) bool { return strings.EqualFold(s, name) })
}

type peerProgram struct{ name, program string }

// peerPrograms lists every peer once.
func peerPrograms() (all []peerProgram) {
	for _, r := range slices.Concat(cache.peers(), durable.peers()) {
		all = append(all, peerProgram{r.Name, r.Program()})
	}
	return append(all, peerProgram{etcd, *etcdProgram}, peerProgram{baseline, *baselineProgram})
}

// checkPeers rejects two peers with one name, and unknown names in -against.
func checkPeers() error {
	names := []string{strings.ToLower(ours), plainLRU}
	for _, p := range peerPrograms() {
		if slices.Contains(names, strings.ToLower(p.name)) {
			return fmt.Errorf("two servers are named %s", p.name)
		}
		names = append(names, strings.ToLower(p.name))
	}
	for name := range strings.SplitSeq(strings.ToLower(*against), ",") {
		if name != "" && !slices.Contains(names[1:], name) {
			return fmt.Errorf("-against: %q is not one of %s", name, strings.Join(names[1:], ", "))
		}
	}
	return nil
}

// describePeers returns the versions of the selected peers, and why the others are left out.
func describePeers() (versions, absent []string) {
	for _, p := range peerPrograms() {
		if !selected(p.name) {
			continue
		}
		if err := rival.Find(p.program); err != nil {
			absent = append(absent, fmt.Sprintf("%s (%v)", p.name, err))
		} else if p.name == baseline { // builds share a version number
			versions = append(versions, p.name+" "+filepath.Base(p.program))
		} else {
			versions = append(versions, p.name+" "+rival.Version(p.program))
		}
	}
	return versions, absent
}
