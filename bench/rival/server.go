//go:build linux

package rival

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/freeport"
	"weensydb/internal/clients/load"
)

// Server is a rival that runs.
type Server struct {
	Rival
	*Process
	addr, dir string
}

// StartTimeout bounds how long a server without data may take until it answers.
const StartTimeout = 30 * time.Second

// Start starts r with its data in dir, and returns when it answers. It runs on the
// processors of the calling thread: see On.
func (r Rival) Start(dir string, timeout time.Duration) (*Server, error) {
	addr, release, err := freeport.Reserve()
	if err != nil {
		return nil, err
	}
	defer release() // by then the server holds the port, or has exited
	s := &Server{Rival: r, addr: addr, dir: dir}
	_, port, _ := net.SplitHostPort(s.addr)
	args := r.args(dir, port)
	if s.Process, err = Launch(args, io.Discard); err != nil {
		return nil, err
	}
	deadline := time.After(timeout)
	for {
		answer, err := s.ask(time.Second, s.ping, s.pong)
		if err == nil {
			return s, nil
		}
		select {
		case <-s.exited:
			return nil, fmt.Errorf("%s exited: %q\n%s", r.Name, args, s.Log())
		case <-deadline:
			s.End(syscall.SIGKILL)
			return nil, fmt.Errorf("%s is not responding: %w, %q\n%s", r.Name, err, answer, s.Log())
		case <-time.After(time.Millisecond):
		}
	}
}

// Crash returns nil while the server runs, and afterwards how it ended and what it logged.
func (s *Server) Crash() error {
	if !chans.IsClosed(s.exited) {
		return nil
	}
	return fmt.Errorf("%s ended with %v\n%s", s.Name, s.cmd.ProcessState, s.Log())
}

// Target is the server as package load sees it.
func (s *Server) Target() load.Target {
	return load.Target{Name: s.Name, Address: s.addr, Protocol: s.Protocol, PID: s.PID(), Security: s.Security}
}

// Fill sets each key of c, and has them counted.
func (s *Server) Fill(ctx context.Context, c load.Config) error {
	if err := load.Fill(ctx, s.Target(), c); err != nil {
		return err
	}
	if c.Workload != "" { // it may have no keys, and a lost session shows as a miss
		return nil
	}
	if items, err := s.Items(); err != nil || items != c.Keys {
		return fmt.Errorf("%s has %d items of %d (error: %v)", s.Name, items, c.Keys, err)
	}
	return nil
}

// Items returns how many items the server has.
func (s *Server) Items() (int, error) {
	n, err := s.ask(StartTimeout, s.count, s.counted)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(n)
}

// Dial returns a connection that is ready for requests, and that ends after the timeout.
func (s *Server) Dial(timeout time.Duration) (net.Conn, error) {
	socket, err := net.Dial("tcp4", s.addr)
	if err != nil {
		return nil, err
	}
	socket.SetDeadline(time.Now().Add(timeout))
	conn, err := s.Security.Run(socket, s.addr)
	if err != nil {
		socket.Close()
	}
	return conn, err
}

// ask sends request on a connection of its own and returns what stands behind
// prefix, in the first line that has it.
func (s *Server) ask(patience time.Duration, request, prefix string) (rest string, err error) {
	conn, err := s.Dial(patience)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return askOn(conn, request, prefix)
}

// Ping sends a request on conn that changes nothing, and waits for the reply.
func (s *Server) Ping(conn net.Conn) error {
	_, err := askOn(conn, s.ping, s.pong)
	return err
}

func askOn(conn net.Conn, request, prefix string) (rest string, err error) {
	if _, err := conn.Write([]byte(request)); err != nil {
		return "", err
	}
	lines := bufio.NewScanner(conn)
	for lines.Scan() {
		if rest, ok := strings.CutPrefix(lines.Text(), prefix); ok {
			return rest, nil
		}
		if strings.HasPrefix(lines.Text(), "-") || strings.HasPrefix(lines.Text(), "SERVER_ERROR") {
			return "", errors.New(lines.Text())
		}
	}
	return "", errors.Join(errors.New("no answer"), lines.Err())
}

// Snapshot has the server take a snapshot or rewrite its log, and returns when it is done.
func (s *Server) Snapshot(ctx context.Context, timeout time.Duration) error {
	if s.saving == "" {
		_, err := s.ask(timeout, s.save, s.saved)
		return err
	}
	if err := s.AwaitFiles(ctx, timeout); err != nil { // a second rewrite would be rejected
		return err
	}
	if _, err := s.ask(timeout, s.save, s.saved); err != nil {
		return err
	}
	if err := s.AwaitFiles(ctx, timeout); err != nil {
		return err
	}
	if status, err := s.ask(timeout, s.saving, "aof_last_bgrewrite_status:"); status != "ok" {
		return fmt.Errorf("BGREWRITEAOF ended with %q (error: %v)", status, err)
	}
	return nil
}

// AwaitFiles returns when the server is not writing a snapshot, a rewritten log or a new log segment.
func (s *Server) AwaitFiles(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		busy, err := s.writesFile(timeout)
		if err != nil || !busy {
			return err
		}
		if !chans.Sleep(ctx, 100*time.Millisecond) {
			return fmt.Errorf("%s is still writing a file: %w", s.Name, ctx.Err())
		}
	}
}

func (s *Server) writesFile(timeout time.Duration) (bool, error) {
	if s.saving == "" {
		return len(s.files("*.tmp")) > 0, nil
	}
	rewriting, err := s.ask(timeout, s.saving, "aof_rewrite_in_progress:")
	return rewriting == "1", err
}
