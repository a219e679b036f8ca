package exercise

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

const (
	maxStderr   = 4 << 10  // bytes reported
	maxDump     = 64 << 10 // bytes kept besides, for a stack dump
	dumpTimeout = 5 * time.Second
	startFactor = 3 // times the timeout, for the first reply: an interpreter may start slowly
)

// A Program says how to run a solution.
type Program struct {
	Dir     string
	Command []string
	Timeout time.Duration // for one reply

	dump *stackDump // nil if the language is unknown
}

// A process is a running solution.
type process struct {
	Program
	cmd    *exec.Cmd
	kill   context.CancelFunc
	in     *os.File
	unread *os.File // the program's end of in, which is open until its first reply
	out    *bufio.Reader
	stderr tail // to be read after Wait
	events int  // sent so far, which is the id of the latest
}

func (p Program) start(ctx context.Context) (*process, error) {
	unread, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	ctx, kill := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { in.Close(); unread.Close() })
	cmd := exec.CommandContext(ctx, p.Command[0], p.Command[1:]...)
	proc := &process{Program: p, cmd: cmd, kill: kill, in: in, unread: unread}
	cmd.Dir, cmd.Stdin, cmd.Stderr, cmd.WaitDelay = p.Dir, unread, &proc.stderr, time.Second
	if p.dump != nil {
		cmd.Env = append(cmd.Environ(), p.dump.env...)
	}
	killChildrenToo(cmd)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		kill()
		return nil, err
	}
	context.AfterFunc(ctx, func() { out.Close() }) // a surviving child may hold its other end
	proc.out = bufio.NewReaderSize(out, maxLine)
	return proc, nil
}

// exchange sends an event with the next id, and returns the next line of output, which is valid
// until the next call. After a Problem, the process can only be stopped.
func (p *process) exchange(event string) ([]byte, *Problem) {
	limit := p.Timeout
	if p.events++; p.events == 1 {
		limit = max(limit, startFactor*limit)
		defer p.unread.Close()
	}
	timeout := time.AfterFunc(limit, p.interrupt)
	sent, _ := fmt.Fprintf(p.in, "{\"id\":%d,%s\n", p.events, event[1:]) // a failure shows in the read
	line, err := p.out.ReadSlice('\n')
	if err == io.EOF {
		p.cmd.Wait()
	}
	switch {
	case !timeout.Stop():
		return nil, p.hang(fmt.Sprint("no reply in ", limit))
	case err == io.EOF && p.dump.showsDeadlock(string(p.stderr)):
		return nil, p.hang("blocked forever")
	case err == bufio.ErrBufferFull:
		return nil, problem(Floods, "a line of more than %d bytes", maxLine)
	case err == io.EOF && p.events == 1 && p.unreadBytes() == sent:
		return nil, problem(DoesNotStart, "the program ended before it read an event (%v)", p.cmd.ProcessState)
	case err != nil:
		return nil, problem(Crashes, "the program ended without a reply (%v)", p.cmd.ProcessState)
	}
	return bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\ufeff"))), nil
}

// unreadBytes returns how much input the program has left. That tells a syntax or import error from
// a crash at the first event, in any language.
func (p *process) unreadBytes() int {
	p.in.Close()
	n, _ := io.Copy(io.Discard, p.unread)
	return int(n)
}

// interrupt ends a program that does not reply, with a stack dump if possible.
func (p *process) interrupt() {
	if p.dump != nil && p.cmd.Process.Signal(p.dump.signal) == nil {
		time.AfterFunc(dumpTimeout, p.kill)
	} else {
		p.kill()
	}
}

// hang describes a program that was interrupted, or has ended in a deadlock.
func (p *process) hang(symptom string) *Problem {
	if p.dump != nil {
		p.cmd.Wait()
		printed, line := p.dump.split(string(p.stderr), p.Dir)
		p.stderr = tail(printed)
		if line != "" {
			return problem(Hangs, "%s; the program was at %s", symptom, line)
		}
	}
	return problem(Hangs, "%s; look for an endless loop, or output that is not flushed or lacks its newline", symptom)
}

// stop ends the process, and returns the end of its standard error.
func (p *process) stop() string {
	p.cmd.Cancel()
	p.kill()
	p.cmd.Wait()
	return string(p.stderr.last(maxStderr))
}

// A tail keeps the end of what is written to it.
type tail []byte

func (t *tail) Write(b []byte) (int, error) {
	*t = append(*t, b...).last(maxStderr + maxDump)
	return len(b), nil
}

func (t tail) last(n int) tail { return t[max(0, len(t)-n):] }
