//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
	"weensydb/internal/base/chans"
	"weensydb/internal/clients/load"
)

// The CPUs of the pinned setups.
const (
	serverProcessor    = 0
	generatorProcessor = 1
)

// A server is a running server with its own directory.
type server struct {
	*rival.Server
	dir string
}

func (s server) remove() {
	s.End(syscall.SIGKILL)
	os.RemoveAll(s.dir)
}

// start starts r in a new directory, and pins or unpins it and this process as the setup requires.
func (b *benchmark) start(r rival.Rival, how setup) (s server, err error) {
	parent := b.dir
	if b.disk != nil {
		parent = b.disk.Dir
	}
	if s.dir, err = os.MkdirTemp(parent, ""); err != nil {
		return s, err
	}
	line := strings.ReplaceAll(r.CommandLine(), b.dir, "DIR")
	if r.Name != baseline && !slices.Contains(b.report.Servers, line) {
		b.report.Servers = append(b.report.Servers, line)
	}
	start := func() (err error) {
		s.Server, err = r.Start(s.dir, rival.StartTimeout)
		return err
	}
	if how.pinned() {
		if err = rival.Stay(generatorProcessor); err == nil {
			err = rival.On(serverProcessor, start)
		}
	} else if err = rival.Unpin(); err == nil {
		err = start()
	}
	return s, err
}

// A dataSet identifies what the running servers are and hold.
type dataSet struct {
	setup              setup
	keys               int
	keySize, valueSize string
	workload           string
}

// filled returns running servers that hold the keys of c. They are those of the previous call if
// the setup and the data are the same.
func (b *benchmark) filled(ctx context.Context, how setup, rivals []rival.Rival, c load.Config) ([]server, error) {
	want := dataSet{how, c.Keys, c.KeySize, c.ValueSize, c.Workload}
	if b.running != nil && b.holding == want {
		return b.running, nil
	}
	b.stopServers()
	if how == slowDisk {
		if err := b.mountSlowDisk(); err != nil {
			return nil, err
		}
	}
	for _, r := range rivals {
		s, err := b.start(r, how)
		if err != nil {
			return nil, err
		}
		b.running = append(b.running, s)
		began := time.Now()
		if err := s.Fill(ctx, c); err != nil {
			return nil, err
		}
		if took := time.Since(began); took > time.Second {
			fmt.Fprintf(b.progress, "  filled %s in %.1f s\n", r.Name, took.Seconds())
		}
	}
	if err := settle(ctx, b.running...); err != nil {
		return nil, err
	}
	b.holding = want
	return b.running, nil
}

// slowSync is about what an fsync takes on a cloud provider's network disk.
const slowSync = time.Millisecond

// mountSlowDisk sets b.disk. Its helper shares the generator's CPU, so that it does not disturb the servers.
func (b *benchmark) mountSlowDisk() error {
	dir, err := os.MkdirTemp(b.dir, "")
	if err != nil {
		return err
	}
	return rival.On(generatorProcessor, func() (err error) {
		b.disk, err = slow.Mount(dir, slowSync)
		return err
	})
}

// settle waits until the servers have finished what filling them has started, such as rehashing or
// a snapshot: until each has completed its files, and uses less than a tenth of a CPU. For the latter it
// waits at most settleRounds round lengths.
func settle(ctx context.Context, servers ...server) error {
	used := make([]time.Duration, len(servers))
	for range settleRounds {
		busy := false
		for i, s := range servers {
			if err := s.AwaitFiles(ctx, snapshotTimeout); err != nil {
				return err
			}
			now, err := load.ProcessorTime(s.PID())
			if err != nil {
				return err
			}
			busy, used[i] = busy || now-used[i] > *length/10, now
		}
		if !busy {
			break
		}
		if !chans.Sleep(ctx, *length) {
			return ctx.Err()
		}
	}
	return nil
}

const settleRounds = 75

func (b *benchmark) stopServers() {
	for _, s := range b.running {
		s.remove()
	}
	if b.disk != nil {
		b.disk.Close()
	}
	b.running, b.holding, b.disk = nil, dataSet{}, nil
}
