//go:build linux

package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
	"weensydb/load"
)

// heading says by which command, where, when, and with what the figures were
// made.
func heading(dir string) (string, error) {
	kind, err := rival.FileSystem(dir)
	if err != nil {
		return "", err
	}
	took, err := rival.TimeSync(dir)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "```\n$ cd bench && go run ./durable %s\n```\n\n", rival.Command(os.Args[1:]...))
	fmt.Fprintf(&b, "%s, %s; write and fdatasync of 4 KiB: %.2f ms.\n%s.\n", rival.Machine(), kind, ms(took), programs.Versions())
	fmt.Fprintf(&b, "%d connections, values of %d bytes, %s keys; %d rounds of %v, %v of warm-up each; median (minimum to maximum). CPU time is per operation.\n",
		*connections, *size, load.Number(float64(*keys), 0), *rounds, *length, *warm)
	return b.String(), nil
}

// slowHeading says what a slow disk does to a sync beside what it should: how
// long one takes when it waits for nothing, and when it waits.
func slowHeading(dir string) (string, error) {
	below, err := rival.TimeSync(dir)
	if err != nil {
		return "", err
	}
	took := make([]time.Duration, 2)
	for i, sync := range []time.Duration{0, *syncTime} {
		if took[i], err = timeSlowSync(dir, sync); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("Slow fsync: a FUSE file system on the same disk. Write and fdatasync of 4 KiB: %.2f ms directly, %.2f ms through FUSE, %.2f ms when delayed to %v.\n",
		ms(below), ms(took[0]), ms(took[1]), *syncTime), nil
}

func timeSlowSync(dir string, sync time.Duration) (time.Duration, error) {
	dir, err := os.MkdirTemp(dir, "")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	disk, err := slow.Mount(dir, sync)
	if err != nil {
		return 0, err
	}
	defer disk.Close()
	return rival.TimeSync(disk.Dir)
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
