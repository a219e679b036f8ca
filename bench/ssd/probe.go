//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/bench/rival"
)

const probeInterval = time.Millisecond

// latencies are sorted.
type latencies []time.Duration

func (l latencies) micros(percentile int) float64 {
	return float64(l[len(l)*percentile/100].Microseconds())
}

// probe reads a small item, which stays in memory, until ctx ends. A reply's time is the kernel's
// receive timestamp, so the delays of this busy process do not count against the server.
func probe(ctx context.Context, s *rival.Server) (l latencies, err error) {
	conn, err := s.Dial(10 * time.Minute)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return nil, err
	}
	raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1) })
	if err != nil {
		return nil, err
	}
	io.WriteString(conn, "set probe 0 0 1 noreply\r\nx\r\n")
	reply, control := make([]byte, 64), make([]byte, 64)
	for ctx.Err() == nil || len(l) == 0 {
		time.Sleep(probeInterval)
		sent, n, controlLen := time.Now(), 0, 0
		io.WriteString(conn, "get probe\r\n") // if it fails, so does the read
		waitErr := raw.Read(func(fd uintptr) bool {
			n, controlLen, _, _, err = unix.Recvmsg(int(fd), reply, control, 0)
			return err != unix.EAGAIN
		})
		if err = cmp.Or(waitErr, err); err != nil || string(reply[:n]) != "VALUE probe 0 1\r\nx\r\nEND\r\n" {
			return nil, cmp.Or(err, fmt.Errorf("the probe has read %q", reply))
		}
		var received unix.Timespec
		if controlLen == 0 { // the kernel enables timestamps with a delay
			received = unix.NsecToTimespec(time.Now().UnixNano())
		} else {
			binary.Decode(control[unix.CmsgLen(0):], binary.NativeEndian, &received)
		}
		// A slow reply also stands for the reads that were due meanwhile.
		for took := time.Unix(received.Unix()).Sub(sent); took > 0; took -= probeInterval {
			l = append(l, took)
		}
	}
	slices.Sort(l)
	return l, nil
}
