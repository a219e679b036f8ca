package exercise

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os/exec"
	"time"
)

const (
	maxStderr   = 4 << 10 // bytes kept
	startFactor = 3       // times the timeout, for the first reply: an interpreter may start slowly
)

// A Program says how to run a solution.
type Program struct {
	Dir     string
	Command []string
	Timeout time.Duration // for one reply
}

// A process is a running solution.
type process struct {
	cmd     *exec.Cmd
	kill    context.CancelFunc
	timeout time.Duration
	in      io.Writer
	out     *bufio.Reader
	stderr  tail // to be read after stop
	events  int  // sent so far, which is the id of the latest
}

func (p Program) start(ctx context.Context) (*process, error) {
	ctx, kill := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, p.Command[0], p.Command[1:]...)
	proc := &process{cmd: cmd, kill: kill, timeout: p.Timeout}
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = p.Dir, &proc.stderr, time.Second
	killChildrenToo(cmd)
	in, err := cmd.StdinPipe()
	var out io.ReadCloser
	if err == nil {
		out, err = cmd.StdoutPipe()
	}
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		kill()
		return nil, err
	}
	context.AfterFunc(ctx, func() { in.Close(); out.Close() }) // a surviving child may hold their other ends
	proc.in, proc.out = in, bufio.NewReaderSize(out, maxLine)
	return proc, nil
}

// exchange sends an event with the next id, and returns the next line of output, which is valid
// until the next call. After a Problem, the process can only be stopped.
func (p *process) exchange(event string) ([]byte, *Problem) {
	limit := p.timeout
	if p.events++; p.events == 1 {
		limit = max(limit, startFactor*limit)
	}
	timeout := time.AfterFunc(limit, p.kill)
	fmt.Fprintf(p.in, "{\"id\":%d,%s\n", p.events, event[1:]) // a failure shows in the read
	line, err := p.out.ReadSlice('\n')
	if err == io.EOF {
		p.cmd.Wait()
	}
	switch {
	case !timeout.Stop():
		return nil, problem(Hangs, "no reply in %v; look for an endless loop, or output that is not flushed or lacks its newline", limit)
	case err == bufio.ErrBufferFull:
		return nil, problem(Floods, "a line of more than %d bytes", maxLine)
	case err != nil:
		return nil, problem(Crashes, "the program ended without a reply (%v)", p.cmd.ProcessState)
	}
	return bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\ufeff"))), nil
}

// stop ends the process, and returns the end of its standard error.
func (p *process) stop() string {
	p.cmd.Cancel()
	p.kill()
	p.cmd.Wait()
	return string(p.stderr)
}

// A tail keeps the end of what is written to it.
type tail []byte

func (t *tail) Write(b []byte) (int, error) {
	*t = append(*t, b...)
	*t = (*t)[max(0, len(*t)-maxStderr):]
	return len(b), nil
}
