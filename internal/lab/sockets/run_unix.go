//go:build unix

package sockets

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	blockedAfter = 200 * time.Millisecond // for a call that is expected to block
	callTimeout  = 30 * time.Second
)

// Run makes the lesson's calls and describes them on out. It calls pause before each one.
func (l Lesson) Run(out io.Writer, pause func()) error {
	d := &demo{out: out, pause: pause}
	d.printf("%s: %s\n\n", l.Name, l.Summary)
	return d.run(script(l.Name))
}

// A demo is a lesson in progress. After its first error, it makes no more calls.
type demo struct {
	out     io.Writer
	pause   func()
	sockets []*socket
	notes   []note // not yet printed
	dir     string // temporary; empty if there is none
	err     error
}

// A call is a system call that has not been made yet.
type call struct {
	caller, text string
	invoke       func() result
}

type result struct {
	text  string
	err   error
	apply func() // updates the demo after a success; may be nil
}

func (d *demo) run(calls func(server, client process), notes []note) error {
	d.notes = notes
	calls(process{d, "server"}, process{d, "client"})
	d.showChanges()
	for _, s := range d.sockets {
		if s.fd >= 0 {
			unix.Shutdown(s.fd, unix.SHUT_RDWR) // ends a call that is still blocked
			unix.Close(s.fd)
		}
	}
	if d.dir != "" {
		os.RemoveAll(d.dir)
	}
	if d.err == nil && len(d.notes) > 0 {
		return fmt.Errorf("no call begins with %s", d.notes[0].after)
	}
	return d.err
}

// do makes a call that must succeed, unless its note says that it fails.
func (d *demo) do(c call) { d.await(c, d.start(c)) }

// block makes a call that must block. Call resume directly after the call that wakes it.
func (d *demo) block(c call) (resume func()) {
	done := d.start(c)
	select {
	case r := <-done:
		d.err = fmt.Errorf("%s did not block: it returned %s, error %v", c.text, r.text, r.err)
	case <-time.After(blockedAfter):
		d.printf("%-7s %s blocks\n", c.caller, c.text)
		d.explain(d.takeNote(c))
	}
	c.text = "resumes: " + c.text
	return func() { d.await(c, done) }
}

func (d *demo) start(c call) <-chan result {
	if d.showChanges(); d.err != nil {
		return nil
	}
	d.pause()
	done := make(chan result, 1)
	go func() {
		r := c.invoke()
		for r.err == unix.EINTR {
			r = c.invoke()
		}
		done <- r
	}()
	return done
}

func (d *demo) await(c call, done <-chan result) {
	if d.err != nil {
		return
	}
	select {
	case r := <-done:
		if errno, failed := r.err.(unix.Errno); failed {
			r.text = fmt.Sprintf("-1 %s (%v)", unix.ErrnoName(errno), errno)
		} else if r.apply != nil {
			r.apply()
		}
		d.printf("%-7s %s = %s\n", c.caller, c.text, cmp.Or(r.text, "0"))
		n := d.takeNote(c)
		if r.err != n.fails {
			d.err = fmt.Errorf("unexpected result: %s = %s", c.text, cmp.Or(r.text, "0"))
		}
		d.explain(n)
	case <-time.After(callTimeout):
		d.err = fmt.Errorf("%s did not return in %v", c.text, callTimeout)
	}
}

// takeNote removes and returns the next note if it is about c, and otherwise returns the zero note.
func (d *demo) takeNote(c call) (n note) {
	if len(d.notes) > 0 && strings.HasPrefix(c.text, d.notes[0].after) {
		n, d.notes = d.notes[0], d.notes[1:]
	}
	return n
}

func (d *demo) explain(n note) {
	if n.text != "" {
		d.showChanges()
		d.printf("# %s\n\n", n.text)
	}
}

// showChanges prints the sockets whose state has changed since it was last printed.
func (d *demo) showChanges() {
	for _, s := range d.sockets {
		if state := s.state(); state != s.shown {
			s.shown = state
			d.printf("            %s: %s\n", s.name, state)
		}
	}
}

func (d *demo) printf(format string, args ...any) {
	if d.err == nil {
		_, d.err = fmt.Fprintf(d.out, format, args...)
	}
}
