//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

// A backlog is the resident memory of a server with -backlog waiting messages, in MiB.
type backlog struct {
	Name                       string
	filled, restarted, traffic float64
}

// Cells is the row of b in its table, with the ratios of ours to it.
func (b backlog) Cells(ours backlog) []string {
	cell := func(ours, other float64) string {
		return fmt.Sprintf("%s (%s)", pairOf(ours, other, 0), load.Number(ours/other, 2))
	}
	return []string{b.Name, cell(ours.filled, b.filled), cell(ours.restarted, b.restarted), cell(ours.traffic, b.traffic)}
}

func measureBacklogs(ctx context.Context, b *benchmark) error {
	rivals := rewriting.servers(false)
	if len(rivals) < 2 {
		return errNoPeer
	}
	var all []backlog
	for _, r := range rivals {
		m, err := b.backlog(ctx, r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.Name, err)
		}
		fmt.Fprintf(b.progress, "  %s: %.1f MiB, %.1f after a restart, %.1f under traffic\n", m.Name, m.filled, m.restarted, m.traffic)
		all = append(all, m)
	}
	b.report.Backlogs = all
	return nil
}

// backlog fills a queue, restarts the server, and then replaces every message once.
func (b *benchmark) backlog(ctx context.Context, r rival.Rival) (m backlog, err error) {
	m.Name = r.Name
	if err := uncacheProgram(r); err != nil {
		return m, err
	}
	s, err := b.start(r, rewriting)
	if err != nil {
		return m, err
	}
	defer func() { s.remove() }()
	q := newQueue(r.Protocol)
	if _, err := q.pass(ctx, s, q.send); err != nil {
		return m, err
	}
	if m.filled, err = settledMiB(ctx, s); err != nil {
		return m, err
	}
	if err := s.restart(); err != nil {
		return m, err
	}
	if m.restarted, err = settledMiB(ctx, s); err != nil {
		return m, err
	}
	m.traffic, err = q.pass(ctx, s, q.receive, q.send)
	return m, err
}

// uncacheProgram makes r read its program from the disk, as after a reboot. Linux maps up to 11 MiB more of
// a program that has just been built, and those pages would count as resident although they are never used.
func uncacheProgram(r rival.Rival) error {
	path, err := exec.LookPath(r.Program())
	if err != nil {
		return err
	}
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return err
	}
	return rival.Uncache(path)
}

// restart stops a pinned server cleanly, and starts it on the same directory.
func (s *server) restart() error {
	s.End(syscall.SIGTERM)
	return rival.On(serverProcessor, func() error {
		started, err := s.Start(s.dir, snapshotTimeout)
		if err == nil {
			s.Server = started
		}
		return err
	})
}

func settledMiB(ctx context.Context, s server) (float64, error) {
	if err := settle(ctx, s); err != nil {
		return 0, err
	}
	return residentMiB(s)
}

func residentMiB(s server) (float64, error) {
	bytes, _, err := s.Resident()
	return float64(bytes) / (1 << 20), err
}

// A queue is a client of a mailbox, or of a Redis list that holds nothing but the bodies.
type queue struct {
	queueWords
	conn           net.Conn
	in             *bufio.Reader
	sent, received *rand.ChaCha8 // Both produce the same bodies.
}

// queueWords are two requests, each with the beginning of its reply.
type queueWords struct{ push, pushed, pop, popped string }

const (
	bodySize   = 100
	queueBatch = 500
)

func newQueue(p load.Protocol) *queue {
	words := queueWords{"send q 100\r\n%s\r\n", "SENT #", "recv q\r\n", "MESSAGE q 100 #"}
	if p == load.Redis {
		words = queueWords{"*3\r\n$5\r\nRPUSH\r\n$1\r\nq\r\n$100\r\n%s\r\n", ":", "LPOP q\r\n", "$100\r\n"}
	}
	var seed [32]byte
	return &queue{queueWords: words, sent: rand.NewChaCha8(seed), received: rand.NewChaCha8(seed)}
}

// nextBody returns random text.
func nextBody(random *rand.ChaCha8) []byte {
	var raw [bodySize * 3 / 4]byte
	random.Read(raw[:])
	return base64.StdEncoding.AppendEncode(nil, raw[:])
}

// pass applies the steps to -backlog messages in batches, and returns the highest resident memory, in MiB.
func (q *queue) pass(ctx context.Context, s server, steps ...func(n int) error) (peak float64, err error) {
	if q.conn, err = s.Dial(pingTimeout); err != nil {
		return 0, err
	}
	defer q.conn.Close()
	q.in = bufio.NewReader(q.conn)
	for left := *backlogMessages; left > 0 && ctx.Err() == nil; left -= queueBatch {
		q.conn.SetDeadline(time.Now().Add(snapshotTimeout))
		for _, step := range steps {
			if err := step(min(left, queueBatch)); err != nil {
				return 0, err
			}
		}
		now, err := residentMiB(s)
		if err != nil {
			return 0, err
		}
		peak = max(peak, now)
	}
	return peak, ctx.Err()
}

func (q *queue) send(n int) error {
	var requests []byte
	for range n {
		requests = fmt.Appendf(requests, q.push, nextBody(q.sent))
	}
	if _, err := q.conn.Write(requests); err != nil {
		return err
	}
	for range n {
		if err := q.expect([]byte(q.pushed)); err != nil {
			return err
		}
	}
	return nil
}

// receive removes n messages, and checks that they are the oldest ones.
func (q *queue) receive(n int) error {
	if _, err := q.conn.Write(bytes.Repeat([]byte(q.pop), n)); err != nil {
		return err
	}
	for range n {
		if err := q.expect([]byte(q.popped)); err != nil {
			return err
		}
		if err := q.expect(nextBody(q.received)); err != nil {
			return err
		}
	}
	return nil
}

// expect reads a line that must have that prefix.
func (q *queue) expect(prefix []byte) error {
	line, err := q.in.ReadSlice('\n')
	if err == nil && !bytes.HasPrefix(line, prefix) {
		return fmt.Errorf("got %.120q, want %q", line, prefix)
	}
	return err
}
