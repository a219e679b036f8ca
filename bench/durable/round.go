//go:build linux

package main

import (
	"context"
	"errors"
	"os"
	"runtime"
	"time"

	"github.com/prometheus/procfs"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
	"weensydb/load"
)

// result is what one round of one rival came to, on this machine and this disk.
type result struct {
	load.Result
	disk    float64 // processor time of the process that is the slow disk, in µs of an operation
	others  float64 // percent of all processors that went to anything else
	perSync float64 // operations per sync, on a slow disk
}

// reading is the state of all counters at one moment.
type reading struct {
	at                            time.Time
	server, own, disk, everything time.Duration // processor time
	syncs                         int64
}

func read(s *rival.Server, disk *slow.Disk) (r reading, err error) {
	var errs [5]error
	r.server, errs[0] = load.ProcessorTime(s.PID())
	r.own, errs[1] = load.ProcessorTime(os.Getpid())
	r.everything, errs[2] = machineTime()
	if disk != nil {
		r.disk, errs[3] = load.ProcessorTime(disk.PID())
		r.syncs, errs[4] = disk.Syncs()
	}
	r.at = time.Now()
	return r, errors.Join(errs[:]...)
}

// measure puts a load on s, and looks away for the time of warm. A disk that is not
// nil is the one that s is on.
func measure(ctx context.Context, s *rival.Server, c load.Config, disk *slow.Disk) (result, error) {
	r, err := load.Start(ctx, s.Target(), c)
	if err != nil {
		return result{}, err
	}
	errs := []error{pause(ctx, r, *warm)}
	r.Take()
	before, err := read(s, disk)
	errs = append(errs, err, pause(ctx, r, *length))
	measured, err := r.Stop()
	errs = append(errs, err)
	after, err := read(s, disk)
	return summary(before, after, measured), errors.Join(append(errs, err)...)
}

// pause lets a load be on for a time. It fails when ctx is done; what is wrong with a
// load, its Stop says.
func pause(ctx context.Context, r *load.Run, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-r.Failed():
		return nil
	case <-time.After(d):
		return nil
	}
}

func summary(before, after reading, measured load.Result) result {
	disk := after.disk - before.disk
	others := after.everything - before.everything - (after.server - before.server) - (after.own - before.own) - disk
	elapsed := after.at.Sub(before.at)
	r := result{
		Result: measured,
		disk:   float64(disk.Microseconds()) / float64(measured.Operations),
		others: 100 * max(0, others.Seconds()) / elapsed.Seconds() / float64(runtime.NumCPU()),
	}
	if syncs := after.syncs - before.syncs; syncs > 0 {
		r.perSync = float64(measured.Operations) / float64(syncs)
	}
	return r
}

// machineTime returns what all processors have worked so far, for anybody,
// and what the host took of them.
func machineTime() (time.Duration, error) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, err
	}
	stat, err := proc.Stat()
	cpu := stat.CPUTotal
	return time.Duration((cpu.User + cpu.Nice + cpu.System + cpu.IRQ + cpu.SoftIRQ + cpu.Steal) * float64(time.Second)), err
}
