package ipc

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
)

// setup is the first line of the echo process's input.
type setup struct {
	Method string
	Size   int
	Name   string // of the file, socket or region
}

// greeting is the first line of its output.
type greeting struct{ Addr, Error string }

// A session is the measuring side of one method, with all that has to be released.
type session struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	command func() *exec.Cmd
	setup

	in  io.Writer // of the echo process
	out io.Reader

	closers []func() error
	remove  func() error // the directory or the region
}

// start runs the echo process until the session ends, and returns the address at which it listens.
func (s *session) start() (addr string, err error) {
	cmd := s.command()
	in, err := cmd.StdinPipe()
	if err != nil {
		return "", err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return "", err
	}
	if err := cmd.Start(); err != nil {
		return "", fmt.Errorf("starting the echo process: %w", err)
	}
	exited := make(chan struct{})
	go func() {
		cmd.Wait() // the result is in its ProcessState
		s.cancel(fmt.Errorf("the echo process ended: %v", cmd.ProcessState))
		close(exited)
	}()
	context.AfterFunc(s.ctx, func() { cmd.Process.Kill() })
	s.closers = append(s.closers, func() error { <-exited; return nil })

	s.in, s.out = in, out
	var hello greeting
	if err := json.NewEncoder(in).Encode(s.setup); err != nil {
		return "", fmt.Errorf("starting the echo process: %w", err)
	}
	if err := readLine(bufio.NewReader(out), &hello); err != nil { // nothing follows it before a request
		return "", fmt.Errorf("starting the echo process: %w", err)
	}
	if hello.Error != "" {
		return "", unavailable{errors.New(hello.Error)}
	}
	return hello.Addr, nil
}

func readLine[T setup | greeting](in *bufio.Reader, into *T) error {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return err
	}
	return json.Unmarshal(line, into)
}

// tempDir returns a private directory that is removed with the session.
func (s *session) tempDir() (string, error) {
	dir, err := os.MkdirTemp("", "weensydb-ipc-")
	if err != nil {
		return "", unavailable{err}
	}
	s.remove = func() error { return os.RemoveAll(dir) }
	return dir, nil
}

// unlink removes the session's names as soon as both processes have opened them, so that even
// SIGKILL leaves nothing behind. Windows refuses that, and close tries again.
func (s *session) unlink() {
	if s.remove != nil && s.remove() == nil {
		s.remove = nil
	}
}

func (s *session) close() (err error) {
	s.cancel(nil)
	for _, release := range s.closers {
		err = errors.Join(err, release())
	}
	if s.remove != nil {
		err = errors.Join(err, s.remove())
	}
	return err
}

// Echo is the program of an echo process, which must exit when Echo returns. It returns at the end of
// its input, so the process does not outlive the one that measures.
func Echo(stdin io.Reader, stdout io.Writer) error {
	in := bufio.NewReader(stdin)
	var s setup
	if err := readLine(in, &s); err != nil {
		return fmt.Errorf("reading the setup: %w", err)
	}
	i := slices.IndexFunc(Methods, func(m Method) bool { return m.Name == s.Method && m.listen != nil })
	if i < 0 || s.Size < 1 || s.Size > MaxSize {
		return errors.New("invalid setup")
	}
	addr, serve, err := Methods[i].listen(s)
	hello := greeting{Addr: addr}
	if err != nil {
		hello.Error = err.Error()
	}
	if err := json.NewEncoder(stdout).Encode(hello); err != nil {
		return err
	}
	if serve == nil { // the method is the pipe, or no request will come
		return echoStream(in, stdout, s.Size)
	}
	ended := make(chan error, 2)
	go func() { ended <- serve() }()
	go func() {
		_, err := io.Copy(io.Discard, in)
		ended <- err
	}()
	return <-ended
}
