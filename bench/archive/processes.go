//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/bench/rival"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/freeport"
	"weensydb/internal/clients/load"
)

// A database is a single node, or shards of one node each.
type database struct {
	programs *rival.Programs
	dir      string
	addr     string // of the first node
	nodes    []*rival.Process
	release  []func() // the ports
}

func (db *database) target() load.Target {
	return load.Target{Name: "WeensyDB", Address: db.addr, Protocol: load.Classic}
}

func (db *database) command(args ...string) error {
	_, err := db.output(args...)
	return err
}

func (db *database) output(args ...string) (string, error) {
	output, err := exec.Command(db.programs.WeensyDB, args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", rival.Command(args...), err, output)
	}
	return string(output), err
}

func (db *database) reserve() (string, error) {
	addr, release, err := freeport.Reserve()
	if err == nil {
		db.release = append(db.release, release)
	}
	return addr, err
}

// await repeats check until it succeeds, for at most a minute.
func await(ctx context.Context, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	err := check()
	for err != nil && chans.Sleep(ctx, 20*time.Millisecond) {
		err = check()
	}
	return err
}

func startDatabase(ctx context.Context, programs *rival.Programs, dir string, shards int) (_ *database, err error) {
	db := &database{programs: programs, dir: dir}
	defer func() {
		if err != nil {
			db.stop()
		}
	}()
	if shards == 1 {
		return db, db.startNode(ctx)
	}
	key := filepath.Join(db.dir, "cluster.key")
	first, err := db.reserve()
	admin := []string{"--cluster", first, "--cluster-key", key}
	if err = cmp.Or(err, os.Mkdir(db.dir, 0o700)); err != nil {
		return nil, err
	}
	if err := db.command(append([]string{"cluster", "init", "--dir", filepath.Join(db.dir, "0")}, admin...)...); err != nil {
		return nil, err
	}
	if err := db.startNode(ctx, admin...); err != nil {
		return nil, err
	}
	if err := db.command(append([]string{"cluster", "shard", "enable"}, admin...)...); err != nil {
		return nil, err
	}
	for shard := 1; shard < shards; shard++ {
		peer, err := db.reserve()
		if err == nil {
			err = db.startNode(ctx, "--cluster", peer, "--cluster-key", key, "--join", first, "--shard", fmt.Sprint(shard))
		}
		if err != nil {
			return nil, err
		}
	}
	return db, await(ctx, func() error {
		status, err := db.output(append([]string{"cluster", "status"}, admin...)...)
		if err == nil && !strings.Contains(status, fmt.Sprint(shards, " shards, balanced")) {
			err = errors.New(status)
		}
		return err
	})
}

func (db *database) startNode(ctx context.Context, more ...string) error {
	addr, err := db.reserve()
	if err != nil {
		return err
	}
	db.addr = cmp.Or(db.addr, addr)
	args := []string{
		db.programs.WeensyDB, "serve", "--memcache", addr, "--weensy", "", "--http", "", "--memory", db.programs.Memory,
		"--retain-log", "1G", "--dir", filepath.Join(db.dir, fmt.Sprint(len(db.nodes))),
	}
	err = rival.On(0, func() error {
		node, err := rival.Launch(append(args, more...), io.Discard)
		if err == nil {
			db.nodes = append(db.nodes, node)
		}
		return err
	})
	if err != nil {
		return err
	}
	return await(ctx, func() error { return db.command("set", "ready", "1", "--server", addr) })
}

func (db *database) stop() {
	for _, node := range db.nodes {
		node.End(os.Kill)
	}
	for _, release := range db.release {
		release()
	}
	os.RemoveAll(db.dir)
}

// An archiver has a new archive with one base.
type archiver struct {
	*rival.Process
	dir, metrics string
	base         time.Duration // from its start until the base was stored
}

func startArchiver(ctx context.Context, db *database) (*archiver, error) {
	addr, err := db.reserve()
	if err != nil {
		return nil, err
	}
	a := &archiver{metrics: "http://" + addr + "/metrics"}
	if a.dir, err = os.MkdirTemp("/dev/shm", "archive-"); err != nil {
		return nil, err
	}
	began := time.Now()
	args := []string{"chrt", "--idle", "0", db.programs.WeensyDB, "archive", "run", a.dir, "--server", db.addr, "--http", addr}
	a.Process, err = rival.Launch(args, io.Discard)
	if err != nil {
		return nil, errors.Join(err, os.Remove(a.dir))
	}
	err = await(ctx, func() error {
		_, err := a.restorable()
		return err
	})
	if err != nil {
		a.stop()
		return nil, fmt.Errorf("%w\n%s", err, a.Log())
	}
	a.base = time.Since(began)
	return a, nil
}

func (a *archiver) stop() {
	a.End(os.Kill)
	os.RemoveAll(a.dir)
}

var restorableMetric = regexp.MustCompile(`(?m)^weensydb_archive_restorable_timestamp_seconds (\S+)$`)

// restorable returns the newest time that can be restored.
func (a *archiver) restorable() (time.Time, error) {
	response, err := http.Get(a.metrics)
	if err != nil {
		return time.Time{}, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	found := restorableMetric.FindSubmatch(text)
	if found == nil || string(found[1]) == "0" {
		return time.Time{}, cmp.Or(err, errors.New("the archive has no base"))
	}
	seconds, err := strconv.ParseFloat(string(found[1]), 64)
	return time.UnixMilli(int64(seconds * 1000)), err
}

// cpuTime returns the user and system time of processes so far.
func cpuTime(processes ...*rival.Process) (sum time.Duration) {
	for _, p := range processes {
		var t unix.Timespec
		unix.ClockGettime(int32(^p.PID()<<3|2), &t) // as clock_getcpuclockid names it; a process that has exited fails the load
		sum += time.Duration(t.Nano())
	}
	return sum
}
