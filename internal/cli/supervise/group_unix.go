//go:build unix

package supervise

import (
	"slices"
	"syscall"

	"github.com/prometheus/procfs"
)

// A group is the process group of a command. Once it is told to terminate, it also
// covers descendants that moved to other groups, as timeout(1) does. Finding those
// needs Linux's /proc.
type group struct {
	id      int
	empty   bool      // id may have been reused
	member  process   // last seen running; saves a scan of /proc
	zombies []process // the members at the last scan, if none was running
	strays  []process // descendants in other groups
}

func (g *group) signal(sig syscall.Signal) {
	if g.empty {
		g.signalStrays(sig)
	} else {
		syscall.Kill(-g.id, sig)
	}
}

func (g *group) signalStrays(sig syscall.Signal) {
	for _, p := range g.strays {
		if p.running() {
			syscall.Kill(p.pid, sig)
		}
	}
}

// terminate sends SIGTERM. Strays get it when the group is empty, because until then
// their parents may relay it.
func (g *group) terminate() {
	g.findStrays()
	g.signal(syscall.SIGTERM)
}

func (g *group) kill() {
	g.findStrays()
	g.signal(syscall.SIGKILL)
	g.signalStrays(syscall.SIGKILL)
}

func (g *group) findStrays() {
	var family []process
	children := map[int][]process{}
	for _, p := range processes() {
		if p.group == g.id && !g.empty || slices.ContainsFunc(g.strays, p.same) {
			family = append(family, p)
		} else {
			children[p.parent] = append(children[p.parent], p)
		}
	}
	for i := 0; i < len(family); i++ {
		found := children[family[i].pid]
		family, g.strays = append(family, found...), append(g.strays, found...)
	}
}

// alive reports whether any process is left.
func (g *group) alive() bool {
	if !g.empty && !g.hasMembers() {
		g.empty = true
		g.signalStrays(syscall.SIGTERM)
	}
	return !g.empty || slices.ContainsFunc(g.strays, process.running)
}

// hasMembers does not count zombies: the init process of many containers never reaps them.
func (g *group) hasMembers() bool {
	if syscall.Kill(-g.id, 0) == syscall.ESRCH {
		return false
	}
	if p, ok := readProcess(g.member.pid); ok && p.group == g.id && !p.zombie {
		return true
	}
	members := slices.DeleteFunc(processes(), func(p process) bool { return p.group != g.id })
	if i := slices.IndexFunc(members, func(p process) bool { return !p.zombie }); i >= 0 {
		g.member, g.zombies = members[i], nil
		return true
	}
	// A scan misses the child of a member that forks and exits during it, so two must agree.
	settled := len(members) > 0 && slices.Equal(members, g.zombies)
	g.zombies = members
	return !settled
}

// A process is an entry of /proc.
type process struct {
	pid, parent, group int
	started            uint64 // distinguishes processes that had the same pid
	zombie, stopped    bool
}

func (p process) same(q process) bool { return p.pid == q.pid && p.started == q.started }

func (p process) running() bool {
	now, ok := readProcess(p.pid)
	return ok && p.same(now) && !now.zombie
}

// processes lists all processes, except those that exit meanwhile or cannot be read.
func processes() (all []process) {
	entries, _ := procfs.AllProcs()
	for _, entry := range entries {
		if p, ok := readEntry(entry); ok {
			all = append(all, p)
		}
	}
	return all
}

func readProcess(pid int) (p process, ok bool) {
	entry, err := procfs.NewProc(pid)
	if err != nil {
		return p, false
	}
	return readEntry(entry)
}

func readEntry(entry procfs.Proc) (p process, ok bool) {
	stat, err := entry.Stat()
	if err != nil {
		return p, false
	}
	return process{
		pid: stat.PID, parent: stat.PPID, group: stat.PGRP, started: stat.Starttime,
		stopped: stat.State == "T", zombie: stat.State == "Z" && stat.NumThreads == 1,
	}, true
}
