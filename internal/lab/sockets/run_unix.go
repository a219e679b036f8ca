//go:build unix

package sockets

import (
	"cmp"
	"fmt"
	"io"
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
	return d.run(map[string]func(*demo){
		"connection": connection, "refused": refused, "port-in-use": portInUse, "boundaries": boundaries,
		"addresses": addresses, "select": selectTwo, "full-buffer": fullBuffer,
	}[l.Name])
}

// A demo is a lesson in progress. After its first error, it makes no more calls.
type demo struct {
	out     io.Writer
	pause   func()
	sockets []*socket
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

func (d *demo) run(lesson func(*demo)) error {
	lesson(d)
	d.showChanges()
	for _, s := range d.sockets {
		if s.fd >= 0 {
			unix.Shutdown(s.fd, unix.SHUT_RDWR) // ends a call that is still blocked
			unix.Close(s.fd)
		}
	}
	return d.err
}

// do makes a call that must succeed.
func (d *demo) do(c call) { d.expect(nil, c) }

// expect makes a call that must return the error want.
func (d *demo) expect(want error, c call) { d.await(c, d.start(c), want) }

// block makes a call that must block. Call resume directly after the call that wakes it.
func (d *demo) block(c call) (resume func()) {
	done := d.start(c)
	select {
	case r := <-done:
		d.err = fmt.Errorf("%s did not block: it returned %s, error %v", c.text, r.text, r.err)
	case <-time.After(blockedAfter):
		d.printf("%-7s %s blocks\n", c.caller, c.text)
	}
	c.text = "resumes: " + c.text
	return func() { d.await(c, done, nil) }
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

func (d *demo) await(c call, done <-chan result, want error) {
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
		if r.err != want {
			d.err = fmt.Errorf("unexpected result: %s = %s", c.text, cmp.Or(r.text, "0"))
		}
	case <-time.After(callTimeout):
		d.err = fmt.Errorf("%s did not return in %v", c.text, callTimeout)
	}
}

// note explains the preceding call.
func (d *demo) note(text string) {
	d.showChanges()
	d.printf("# %s\n\n", text)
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
