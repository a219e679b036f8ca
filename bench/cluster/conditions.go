//go:build linux

package main

import (
	"fmt"
	"time"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
)

// slowNetwork starts the delay of -rtt, for the groups that are created afterwards, and prints the
// measured round trip.
func (b *benchmark) slowNetwork() (stop func(), err error) {
	if b.rtt == 0 {
		return func() {}, nil
	}
	if b.network, err = slow.StartNetwork(b.rtt); err != nil {
		return nil, err
	}
	b.notePriority("proxy", b.network.Prioritize())
	echoes := min(max(int(b.plan.Length/b.rtt/2), 3), 200)
	if b.measuredRTT, err = b.network.TimeRoundTrip(echoes); err != nil {
		b.network.Close()
		return nil, err
	}
	delayed := "All traffic between nodes"
	if b.bulk {
		delayed = "In the rows that end in -rtt, the traffic between nodes and from the command"
	}
	fmt.Fprintf(b.out, "\n%s passes through a TCP proxy that adds %v per round trip. Measured round trip: %.2f ms.\n",
		delayed, b.rtt, milliseconds(b.measuredRTT))
	return b.network.Close, nil
}

// slowDisk moves the data directories to a disk with the delay of -fsync, and prints the measured time.
func (b *benchmark) slowDisk() (stop func(), err error) {
	if b.fsync == 0 {
		return func() {}, nil
	}
	disk, err := slow.Mount(b.dir, b.fsync)
	if err != nil {
		return nil, err
	}
	b.notePriority("slow disk", disk.Prioritize())
	took, err := rival.TimeSync(disk.Dir)
	if err != nil {
		disk.Close()
		return nil, err
	}
	b.dir = disk.Dir
	fmt.Fprintf(b.out, "\nThe data is on a FUSE file system that extends each fsync to %v. Measured write and fdatasync of 4 KiB: %.2f ms.\n",
		b.fsync, milliseconds(took))
	return disk.Close, nil
}

func (b *benchmark) notePriority(helper string, err error) {
	if err != nil {
		fmt.Fprintf(b.out, "\nThe %s has no real-time priority (%v), so its delay grows when the CPUs are busy.\n", helper, err)
	}
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }
